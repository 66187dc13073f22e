package io.dlock;

import java.util.Objects;

/**
 * Adapts callbacks for the default methods of the API.
 */
final class Callbacks {

	private Callbacks() {
	}

	/**
	 * Returns a callable that runs the given callback and returns {@code true}. The
	 * result is not {@code null} so that {@code tryRun} can distinguish it from a lock
	 * that was not acquired.
	 */
	static <E extends Throwable> LockedCallable<Boolean, E> toCallable(LockedRunnable<E> work) {
		Objects.requireNonNull(work, "work");
		return () -> {
			work.run();
			return true;
		};
	}

}
