package io.dlock.testing;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;

/**
 * Starts virtual threads reflectively, because the tests are compiled for Java 17.
 */
public final class VirtualThreads {

	private VirtualThreads() {
	}

	/** Returns whether this JDK supports virtual threads. */
	public static boolean isSupported() {
		return Runtime.version().feature() >= 21;
	}

	public static Thread start(Runnable work) {
		try {
			MethodHandle start = MethodHandles.publicLookup()
				.findStatic(Thread.class, "startVirtualThread", MethodType.methodType(Thread.class, Runnable.class));
			return (Thread) start.invoke(work);
		}
		catch (Throwable ex) {
			throw new AssertionError(ex);
		}
	}

}
