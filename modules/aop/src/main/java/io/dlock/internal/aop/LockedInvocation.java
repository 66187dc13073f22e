package io.dlock.internal.aop;

import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

import io.dlock.Lease;
import io.dlock.LockLostException;
import io.dlock.LockedCallable;
import io.dlock.LossReason;
import io.dlock.internal.core.Admission;
import io.dlock.internal.core.CallContext;
import io.dlock.internal.core.InterruptibleCall;
import io.dlock.internal.core.LeaseControl;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationRegistry;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.util.ClassUtils;

/**
 * One invocation of an annotated method whose locks or permit have been acquired. The
 * invocation ends, and releases them, when the method returns or, if it returns a future,
 * when that future completes.
 * <p>
 * If a lock is lost, or its {@link Admission} requires it for another reason, the
 * invocation is {@linkplain #stop() stopped}: its thread is {@linkplain InterruptibleCall
 * interrupted} and its future is cancelled.
 * <p>
 * Creating an invocation runs no application code, and so cannot fail while the locks are
 * held. Everything that can fail belongs to the work, whose end releases them.
 * <p>
 * A subclass can record the outcome in {@link #onCompletion}, and keep a failure from the
 * caller in {@link #recover}.
 */
public class LockedInvocation {

	private static final Logger logger = LoggerFactory.getLogger(LockedInvocation.class);

	private final LockAttribute attribute;

	private final Admission admission;

	private final CallContext context;

	private final InterruptibleCall call;

	private final Supplier<Observation> observationFactory;

	/** Replaced when the work begins, unless the observation fails to start. */
	private volatile Observation observation = Observation.NOOP;

	/** Whether the method has returned a future, whose work may still be running. */
	private volatile boolean asynchronous;

	/**
	 * Creates an invocation.
	 * @param context the context that the admission has created for this call
	 * @param observationName the name under which the work is observed
	 */
	public LockedInvocation(LockAttribute attribute, Admission admission, CallContext context, String observationName,
			Supplier<ObservationRegistry> observationRegistry) {
		this.attribute = attribute;
		this.admission = admission;
		this.context = context;
		this.call = new InterruptibleCall(attribute.toString(), context);
		this.observationFactory = () -> Observation.createNotStarted(observationName, observationRegistry.get())
			.contextualName(attribute.name())
			.lowCardinalityKeyValue("name", attribute.name())
			.highCardinalityKeyValue("dlock.key", admission.keys());
		for (Lease lease : this.admission.leases()) {
			LeaseControl.of(lease).displayOwnerAs(attribute.toString());
		}
		admission.onStop((lease) -> this.call.stop());
	}

	/** Returns the context that the method sees. */
	public CallContext context() {
		return this.context;
	}

	/**
	 * Begins work that no thread owns, and that must end with {@link #finishAsync}.
	 * @param parent the enclosing observation, unless it is that of the current thread
	 * @return the observation of the work
	 */
	public Observation startAsync(@Nullable Observation parent) {
		this.admission.leases().forEach((lease) -> LeaseControl.of(lease).detachFromThread());
		return startObservation(parent);
	}

	private Observation startObservation(@Nullable Observation parent) {
		Observation created = this.observationFactory.get();
		if (parent != null) {
			created.parentObservation(parent);
		}
		this.observation = created.start();
		return created;
	}

	/** Invokes the method, and releases the locks when its work has completed. */
	public @Nullable Object invoke(MethodInvocation invocation) throws Throwable {
		Object result = null;
		Throwable failure = null;
		try {
			result = run(() -> Optional.ofNullable(proceed(invocation))).orElse(null);
		}
		catch (Throwable ex) {
			failure = ex;
		}
		if (!this.asynchronous) {
			finish(failure);
		}
		return (failure != null) ? recover(failure) : result;
	}

	/**
	 * Runs work under the locks on the current thread, which {@link #stop()} may
	 * interrupt in the meantime. Does not release the locks.
	 */
	public <T, E extends Throwable> T run(LockedCallable<T, E> work) throws E {
		try (Observation.Scope scope = startObservation(null).openScope()) {
			if (this.call.isStopped() && this.admission.stopReason() == null) {
				throw new CancellationException(this.attribute + " was stopped before it started");
			}
			return this.call.run(() -> this.admission.enter(work));
		}
	}

	private @Nullable Object proceed(MethodInvocation invocation) throws Throwable {
		try {
			Object result = invocation.proceed();
			return (result instanceof CompletionStage<?> stage) ? finishWhenComplete(stage.toCompletableFuture())
					: result;
		}
		catch (Throwable ex) {
			this.asynchronous = false; // A custom future may have rejected the callback.
			throw ex;
		}
	}

	/**
	 * Holds the locks until the work completes, and returns a separate future that
	 * completes after their release. The caller never sees the original future, so it
	 * cannot release the locks early by completing it.
	 */
	@SuppressWarnings("FutureReturnValueIgnored")
	private <T> CompletableFuture<T> finishWhenComplete(CompletableFuture<T> work) {
		this.asynchronous = true;
		this.admission.leases().forEach((lease) -> LeaseControl.of(lease).detachFromThread());
		CompletableFuture<T> result = new CompletableFuture<>();
		this.call.onStop(() -> cancel(work, result));
		result.whenComplete((value, failure) -> {
			if (result.isCancelled()) {
				stop();
			}
		});
		work.whenComplete((value, workFailure) -> {
			RuntimeException stopReason = this.admission.stopReason();
			finishAsync((workFailure != null) ? workFailure : stopReason).whenComplete((outcome, finishFailure) -> {
				Throwable failure = (outcome != null) ? outcome : finishFailure;
				if (failure == null) {
					result.complete(value);
				}
				else {
					result.completeExceptionally(preferLoss(failure, stopReason));
				}
			});
		});
		return result;
	}

	/** Cancelled work can fail with any exception, which must not hide the loss. */
	private static Throwable preferLoss(Throwable failure, @Nullable RuntimeException stopReason) {
		Throwable cause = (failure instanceof CompletionException) ? failure.getCause() : failure;
		boolean reportsLoss = cause instanceof LockLostException || TransactionDetector.isStaleLock(cause);
		if (stopReason instanceof LockLostException && !reportsLoss) {
			stopReason.addSuppressed(failure);
			return stopReason;
		}
		return failure;
	}

	/**
	 * Cancels the work if that is safe. Cancelling a plain {@code CompletableFuture} only
	 * makes the work appear finished, which would hand the lock over while it is still
	 * running. While a lock is reserved, only the caller's future is therefore failed.
	 * Work that hangs cannot block waiters forever, because a lost lease is not renewed.
	 */
	private void cancel(CompletableFuture<?> work, CompletableFuture<?> result) {
		RuntimeException leaseFailure = this.admission.stopReason();
		if (overridesCancel(work) || !isAnyLockReserved(lossReason(leaseFailure))) {
			work.cancel(true);
		}
		else if (leaseFailure != null) {
			result.completeExceptionally(leaseFailure);
		}
	}

	/**
	 * Returns whether the future has its own {@code cancel} method, which is assumed to
	 * stop the work. Some subclasses only replace the default executor.
	 */
	private static boolean overridesCancel(CompletableFuture<?> future) {
		// A native image hides the method of a class that has no reflection hint.
		var cancel = ClassUtils.getMethodIfAvailable(future.getClass(), "cancel", boolean.class);
		return cancel != null && cancel.getDeclaringClass() != CompletableFuture.class;
	}

	/** Whether the store still reserves a lock until the work completes or it expires. */
	private boolean isAnyLockReserved(@Nullable LossReason reason) {
		if (reason == LossReason.SHUTDOWN || reason == LossReason.REVOKED || reason == LossReason.MAX_HOLD_EXCEEDED) {
			return true;
		}
		return this.admission.leases().stream().anyMatch(Lease::isValid);
	}

	private static @Nullable LossReason lossReason(@Nullable RuntimeException leaseFailure) {
		return (leaseFailure instanceof LockLostException lost) ? lost.getReason() : null;
	}

	/**
	 * Cancels the method's future, and interrupts its thread until the method returns.
	 */
	public void stop() {
		this.call.stop();
	}

	/** Whether this invocation or an enclosing call was stopped or has lost a lock. */
	public boolean isStopping() {
		return this.call.isStopping();
	}

	/** Records the outcome and releases the locks. */
	private void finish(@Nullable Throwable failure) {
		String outcomeTag = "failure";
		try (this.admission) {
			outcomeTag = recordOutcome(failure);
		}
		finally {
			stopObservation(outcomeTag, failure);
		}
	}

	/**
	 * Records the outcome and releases the locks without blocking.
	 * @return the failure for the caller, or {@code null} if there is none or the
	 * invocation has {@linkplain #recover recovered} from it
	 */
	public CompletableFuture<@Nullable Throwable> finishAsync(@Nullable Throwable failure) {
		String outcomeTag;
		try {
			outcomeTag = recordOutcome(failure);
		}
		catch (Throwable ex) {
			return releaseAsync("failure", failure).thenApply((released) -> ex);
		}
		return releaseAsync(outcomeTag, failure)
			.thenApply((released) -> (failure != null) ? failureForCaller(failure) : null);
	}

	private CompletableFuture<Void> releaseAsync(String outcomeTag, @Nullable Throwable failure) {
		return this.admission.releaseAsync().whenComplete((released, ex) -> stopObservation(outcomeTag, failure));
	}

	private @Nullable Throwable failureForCaller(Throwable failure) {
		try {
			recover(failure);
			return null;
		}
		catch (Throwable ex) {
			return ex;
		}
	}

	/**
	 * Records the outcome. This may run application code, such as an exception's
	 * {@code toString()}. Any failure is logged, so this method throws only if logging
	 * fails.
	 * @return the value of the observation's {@code outcome} tag
	 */
	private String recordOutcome(@Nullable Throwable failure) {
		try {
			onCompletion(failure, lossReason(this.admission.stopReason()), this.call.isStopped());
			if (this.admission.stopReason() != null) {
				return "lost";
			}
			return (failure != null) ? "failure" : "success";
		}
		catch (Throwable ex) {
			logger.error("{} finished, but its outcome could not be recorded", this.attribute, ex);
			return "failure";
		}
	}

	/**
	 * Called when the work has completed, before the locks are released.
	 * @param failure the exception of the method or its future, or {@code null}
	 * @param lossReason why a lock was lost, or {@code null} if none was
	 * @param stopped whether the invocation was stopped before it completed
	 */
	protected void onCompletion(@Nullable Throwable failure, @Nullable LossReason lossReason, boolean stopped) {
	}

	/**
	 * Returns the caller's result in place of a failure, or rethrows the failure. Called
	 * after the locks have been released.
	 */
	protected @Nullable Object recover(Throwable failure) throws Throwable {
		throw failure;
	}

	/** Whether the method has returned a future, or is declared to return one. */
	protected final boolean isAsynchronous() {
		return this.asynchronous || this.attribute.returnsFuture();
	}

	/** The outcome has been recorded, so a failure here must not replace the result. */
	private void stopObservation(String outcomeTag, @Nullable Throwable failure) {
		try {
			if (failure != null) {
				this.observation.error(failure);
			}
			this.observation.lowCardinalityKeyValue("outcome", outcomeTag).stop();
		}
		catch (Throwable ex) {
			logger.error("{} finished, but its observation could not be stopped", this.attribute, ex);
		}
	}

}
