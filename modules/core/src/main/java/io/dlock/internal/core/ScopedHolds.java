package io.dlock.internal.core;

import java.time.Duration;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Function;

import io.dlock.internal.core.Holds.Hold;
import org.jspecify.annotations.Nullable;

/**
 * Supplies each thread's {@link Holds}, without those of an earlier unit of work such as
 * a web request.
 * <p>
 * A hold that outlasts a scope of its unit of work is <em>detached</em>. It has not
 * necessarily leaked, because a servlet filter, for example, can still unlock it after
 * the scope of the {@code DispatcherServlet} has ended.
 */
final class ScopedHolds {

	/**
	 * How long a hold may outlast the outermost scope before it is reported as a leak.
	 */
	private static final Duration LEAK_DELAY = Duration.ofSeconds(5);

	private final ThreadLocal<Holds> threadHolds = ThreadLocal.withInitial(Holds::new);

	/** See {@link DefaultLockRegistry#setUnitOfWorkResolver}. */
	private volatile Function<Consumer<Object>, @Nullable Object> resolver = (onEnd) -> null;

	void setResolver(Function<Consumer<Object>, @Nullable Object> resolver) {
		this.resolver = resolver;
	}

	@Nullable Object currentUnitOfWork() {
		return this.resolver.apply(this::onScopeEnded);
	}

	private void onScopeEnded(Object unitOfWork) {
		Holds holds = this.threadHolds.get();
		holds.detach(unitOfWork);
		// If there is an enclosing scope, this method is called again when it ends.
		Object enclosing = holds.detached().isEmpty() ? null : currentUnitOfWork();
		holds.detached()
			.stream()
			.filter((hold) -> !Objects.equals(hold.unitOfWork(), enclosing))
			.forEach((hold) -> hold.lease().schedule(LEAK_DELAY, hold.handle()::reportLeak));
	}

	/**
	 * Returns the holds of the current thread. Detached holds are restored if the thread
	 * is still in their unit of work, and have leaked if it is in another. Outside any
	 * scope, the unit of work is unknown, so they are available only to {@code unlock()}.
	 */
	Holds holds() {
		Holds holds = this.threadHolds.get();
		Object current = holds.detached().isEmpty() ? null : currentUnitOfWork();
		while (current != null && !holds.detached().isEmpty()) {
			Hold hold = holds.detached().remove();
			if (current.equals(hold.unitOfWork())) {
				holds.attach(hold);
			}
			else {
				hold.lease().schedule(Duration.ZERO, hold.handle()::reportLeak);
			}
		}
		return holds;
	}

}
