package io.dlock.internal.core;

import java.util.Arrays;
import java.util.regex.Pattern;

/**
 * The call stack with which a thread acquired a lease. It is only inspected after a loss,
 * to distinguish work that continues under the lease from a pooled thread's next task.
 * This class is thread-safe.
 */
final class AcquisitionSite {

	/** The acquiring method and two callers, because it may only return the lease. */
	private static final int OWNER_FRAMES = 3;

	/** Frames that neither own a lease nor end with the thread's task. */
	private static final Pattern INFRASTRUCTURE = Pattern
		.compile("(java|jdk|org\\.springframework|io\\.dlock\\.internal\\.core)\\..*|.*\\$\\$SpringCGLIB.*");

	/** Capturing a stack is much cheaper than resolving its frames. */
	private final Throwable stack = new Throwable();

	/**
	 * Returns whether the current thread still appears to be in the method that acquired
	 * the lease: the stacks must first differ in the line of that method. In another
	 * task, they differ in the method that the same line of the executor has called.
	 */
	boolean isStillRunning() {
		StackTraceElement[] acquisition = this.stack.getStackTrace();
		StackTraceElement[] current = new Throwable().getStackTrace();
		int then = acquisition.length - 1;
		int now = current.length - 1;
		while (then > 0 && now > 0 && acquisition[then].equals(current[now])) {
			then--;
			now--;
		}
		if (then < 0 || now < 0) {
			return false; // The JVM does not record stack traces.
		}
		StackTraceElement owner = acquisition[then];
		return owner.getClassName().equals(current[now].getClassName())
				&& owner.getMethodName().equals(current[now].getMethodName()) && isApplication(owner)
				&& Arrays.stream(acquisition, 0, then).filter(AcquisitionSite::isApplication).count() < OWNER_FRAMES;
	}

	private static boolean isApplication(StackTraceElement frame) {
		return !INFRASTRUCTURE.matcher(frame.getClassName()).matches();
	}

}
