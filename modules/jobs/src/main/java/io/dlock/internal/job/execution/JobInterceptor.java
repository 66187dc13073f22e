package io.dlock.internal.job.execution;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LockKind;
import io.dlock.annotation.SingletonJob;
import io.dlock.internal.aop.LockAttributeSource;
import io.dlock.internal.aop.LockInterceptor;
import io.dlock.internal.aop.LockedInvocation;
import io.dlock.internal.aop.ReactiveMethods;
import io.dlock.internal.core.Admission;
import io.dlock.internal.core.CallContext;
import io.dlock.internal.core.DefaultLeaseGroup;
import io.dlock.internal.core.InternalRegistry;
import io.dlock.internal.job.definition.JobCatalog;
import io.dlock.internal.job.definition.JobDefinition;
import io.micrometer.observation.ObservationRegistry;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.aop.Pointcut;

/**
 * Runs a call of a {@link SingletonJob} method. A scheduled call runs if it claims an
 * execution, and a direct call if the lock is free. Any other call is skipped. A
 * {@link ReactiveJobCall} takes the same steps for each subscription to a reactive job.
 */
public final class JobInterceptor implements LockInterceptor {

	private static final Logger logger = LoggerFactory.getLogger(JobInterceptor.class);

	private final LockAttributeSource attributeSource;

	private final Supplier<InternalRegistry> registry;

	private final ExecutionClaimer claimer;

	private final Supplier<ObservationRegistry> observationRegistry;

	private final ExecutionLogger executionLogger = new ExecutionLogger();

	/** Creates the interceptor. The suppliers are not used before the first call. */
	public JobInterceptor(LockAttributeSource attributeSource, Supplier<InternalRegistry> registry,
			ExecutionClaimer claimer, Supplier<ObservationRegistry> observationRegistry) {
		this.attributeSource = attributeSource;
		this.registry = registry;
		this.claimer = claimer;
		this.observationRegistry = observationRegistry;
	}

	@Override
	public Pointcut pointcut() {
		return JobCatalog.JOB_METHODS;
	}

	@Override
	public @Nullable Object invoke(MethodInvocation invocation) throws Throwable {
		JobDefinition job = (JobDefinition) this.attributeSource.getAttribute(invocation);
		if (ReactiveMethods.isReactive(job.method())) {
			return ReactiveJobCall.run(this, job, invocation);
		}
		String key = job.keyTemplate().evaluate(invocation.getArguments());
		ClaimResult result = claim(job, key, invocation);
		ExecutionClaim claim = result.claim();
		if (claim == null && result.isScheduled()) {
			return job.skippedResult();
		}
		Lease lease = (claim != null) ? claim.lease() : tryAcquire(job, key);
		if (lease == null) {
			return job.skippedResult();
		}
		Admission leases = new DefaultLeaseGroup(List.of(lease));
		return createInvocation(job, CallContext.current(), leases, claim).invoke(invocation);
	}

	/**
	 * Claims the execution that is due if the call is a scheduled one. A job that another
	 * job calls is part of that execution, and only needs its lock.
	 */
	ClaimResult claim(JobDefinition job, String key, MethodInvocation invocation) {
		return CallContext.isInJob() ? ClaimResult.DIRECT : this.claimer.claim(job, key, invocation);
	}

	/** Returns the lock for a direct call. */
	DistributedLock obtainLock(JobDefinition job, String key) {
		return this.registry.get().obtain(key, LockKind.JOB, job.lockOptions(), job.minHold(), null);
	}

	/**
	 * Creates the invocation for a lock that has been acquired.
	 * @param outer the context of the enclosing call, if any
	 * @param claim the claim on the execution, or {@code null} for a direct call
	 */
	LockedInvocation createInvocation(JobDefinition job, @Nullable CallContext outer, Admission leases,
			@Nullable ExecutionClaim claim) {
		return new JobMethodInvocation(job, outer, leases, claim, this.executionLogger, this.observationRegistry);
	}

	/** Returns {@code null} if the lock is held or the thread is interrupted. */
	private @Nullable Lease tryAcquire(JobDefinition job, String key) {
		DistributedLock lock = obtainLock(job, key);
		Duration timeout = job.waitTimeout();
		try {
			Optional<Lease> lease = timeout.isZero() ? lock.tryAcquire() : lock.tryAcquire(timeout);
			if (lease.isEmpty()) {
				logSkipped(job, key, "is held");
			}
			return lease.orElse(null);
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
			logSkipped(job, key, "was not acquired before the thread was interrupted");
			return null;
		}
	}

	/** Skipping is routine for a job, but it loses the event of a listener. */
	void logSkipped(JobDefinition job, String key, String reason) {
		if (job.isListener()) {
			logger.warn("{} dropped an event because lock '{}' {}", job, key, reason);
		}
		else {
			logger.debug("Skipped {}: lock '{}' {}", job, key, reason);
		}
	}

}
