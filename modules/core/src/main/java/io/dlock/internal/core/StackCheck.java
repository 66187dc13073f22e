package io.dlock.internal.core;

/**
 * Triggers an imminent {@link StackOverflowError} before any state has changed, because
 * an overflow during a transition or a command would affect other threads. The check
 * takes 0.7 microseconds. Fewer but larger frames would save half of that, but would
 * reserve less stack while the code is still interpreted.
 */
final class StackCheck {

	/**
	 * The number of stack frames that must be free before a lock is acquired. This is
	 * nearly twice what an acquisition needs, which leaves room for the release.
	 */
	private static final int REQUIRED_FRAMES = 700;

	private StackCheck() {
	}

	static void beforeAcquisition() {
		requireFrames(REQUIRED_FRAMES);
	}

	/** Reentry sends no command, so it needs fewer frames. */
	static void beforeReentry() {
		requireFrames(REQUIRED_FRAMES / 4);
	}

	private static int requireFrames(int frames) {
		return (frames == 0) ? 0 : 1 + requireFrames(frames - 1);
	}

}
