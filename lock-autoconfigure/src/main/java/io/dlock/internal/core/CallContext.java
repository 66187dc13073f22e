package io.dlock.internal.core;

import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

import io.dlock.Lease;
import io.dlock.LeaseGroup;
import io.dlock.LockedCallable;
import org.jspecify.annotations.Nullable;

/**
 * The locks and the job of an annotated method or a callback. Each context links to that
 * of the enclosing call, so nested code sees every lock that it relies on and the job
 * that it is part of. A context is immutable.
 */
public final class CallContext {

	private static final ThreadLocal<@Nullable CallContext> current = new ThreadLocal<>();

	private final @Nullable CallContext outer;

	private final LeaseGroup leases;

	private final @Nullable JobAttempt job;

	/**
	 * Creates the context of a call that is about to begin.
	 * @param outer the context of the enclosing call, if any
	 * @param leases the leases of this call
	 * @param job the job that begins with this call, or {@code null} to inherit the job
	 */
	public CallContext(@Nullable CallContext outer, LeaseGroup leases, @Nullable JobAttempt job) {
		this.outer = outer;
		this.leases = leases;
		this.job = (job == null && outer != null) ? outer.job : job;
	}

	/** Returns the context of the innermost call on this thread, if any. */
	public static @Nullable CallContext current() {
		return current.get();
	}

	/** Returns the job that this thread is executing, if any. */
	public static @Nullable JobAttempt currentJob() {
		CallContext context = current.get();
		return (context != null) ? context.job : null;
	}

	/** Whether this thread is executing a job, directly or through nested calls. */
	public static boolean isInJob() {
		return currentJob() != null;
	}

	/** Binds this context to the current thread while the work runs. */
	public <T, E extends Exception> T run(LockedCallable<T, E> work) throws E {
		CallContext previous = current.get();
		current.set(this);
		try {
			return work.call();
		}
		finally {
			current.set(previous);
		}
	}

	/** Returns the job that this call is part of, if any. */
	public @Nullable JobAttempt job() {
		return this.job;
	}

	/** Returns the leases of this call, without those of enclosing calls. */
	public LeaseGroup leases() {
		return this.leases;
	}

	/** Returns the leases of this call and of all enclosing calls, innermost first. */
	public List<Lease> allLeases() {
		List<Lease> all = new ArrayList<>();
		for (CallContext context = this; context != null; context = context.outer) {
			all.addAll(context.leases.leases());
		}
		return all;
	}

	/**
	 * One attempt to execute a job.
	 *
	 * @param scheduledTime the time for which the job runs
	 * @param number the number of the attempt, starting at 1
	 */
	public record JobAttempt(Instant scheduledTime, int number) {
	}

}
