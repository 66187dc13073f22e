package io.dlock.job;

import java.time.Instant;
import java.util.List;
import java.util.Optional;

import io.dlock.Lease;
import io.dlock.LeaseGroup;
import io.dlock.LockedWork;
import io.dlock.annotation.Locked;
import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.SingletonWorker;
import io.dlock.job.ScheduledRuns.ScheduledRun;
import org.jspecify.annotations.Nullable;

/**
 * The {@link SingletonJob}, {@link Locked} or {@link SingletonWorker} method that runs on
 * the current thread. A method without parameters gets its lease here: <pre>
 * CurrentJob.assertHeld();
 * accounts.write(balance, CurrentJob.lease().fencingToken());
 * </pre>
 * <p>
 * The job is known on its thread until the method returns. Pass the {@link Lease} to work
 * that continues on another thread.
 */
public final class CurrentJob {

	static final ThreadLocal<@Nullable Call> current = new ThreadLocal<>();

	private CurrentJob() {
	}

	/**
	 * {@return the lease of the current job, or of the innermost one if jobs are nested}
	 * A method with several locks has a parameter of type {@link io.dlock.LeaseGroup}
	 * instead.
	 * @throws IllegalStateException if no job runs on this thread
	 */
	public static Lease lease() {
		return call().leases().leases().get(0);
	}

	private static Call call() {
		Call call = current.get();
		if (call == null) {
			throw new IllegalStateException("No @SingletonJob or @Locked method runs on this thread. Call the method"
					+ " through its bean, and not from its own object. Pass its Lease to other threads. In a unit test,"
					+ " call it with TestLocks.runJob");
		}
		return call;
	}

	/**
	 * {@return the time for which the current job runs, however late it is} In a direct
	 * call, this is the time of the call. So it is in an annotated method that the job
	 * calls: pass the time on to it.
	 * @throws IllegalStateException if no job runs on this thread
	 */
	public static Instant scheduledTime() {
		return call().scheduledTime();
	}

	/**
	 * {@return which attempt for its time the current job is, from 1} A run whose
	 * instance was only stopped does not count. In a direct call, this is 1.
	 * @throws IllegalStateException if no job runs on this thread
	 * @see SingletonJob#retries()
	 */
	public static int attempt() {
		return call().attempt();
	}

	/**
	 * Throws an exception unless the current job holds its lock.
	 * @throws io.dlock.LeaseLostException if the lock was lost
	 * @throws IllegalStateException if no job runs on this thread, for example because
	 * its own object has called it, where no proxy acquires the lock
	 */
	public static void assertHeld() {
		call().leases().requireValid();
	}

	/** Runs code, and jobs that it calls, as one job for {@code TestLocks.runJob}. */
	public static <T, E extends Exception> T test(Lease lease, Instant scheduledTime, int attempt, LockedWork<T, E> job)
			throws E {
		return run(new Call(null, new LeaseGroup(List.of(lease)), scheduledTime, attempt, true), () -> lease.call(job));
	}

	static <T, E extends Exception> T run(Call call, LockedWork<T, E> work) throws E {
		Call outer = current.get();
		current.set(call);
		try {
			return work.call();
		}
		finally {
			current.set(outer);
		}
	}

	/** Returns the call that this thread executes, unless a test has called any code. */
	static Optional<GuardedCall> guarded() {
		return Optional.ofNullable(current.get()).map(Call::guarded);
	}

	/**
	 * Whether a job runs. Others that it calls are part of its work, also through a
	 * {@link Locked} method.
	 */
	static boolean isSingletonJob() {
		Call call = current.get();
		return call != null && call.isInJob;
	}

	/**
	 * What a job knows about its call.
	 *
	 * @param guarded the call of the method, or null if a test has called any code
	 * @param isInJob whether this is a job, or a job is among its callers
	 */
	record Call(@Nullable GuardedCall guarded, LeaseGroup leases, Instant scheduledTime, int attempt, boolean isInJob) {

		static Call of(GuardedCall guarded, @Nullable ScheduledRun scheduled) {
			if (scheduled != null) {
				RunRecord run = scheduled.run();
				// The record has attempt 0 if a user has started the job by hand.
				return new Call(guarded, guarded.leases, run.scheduledTime(), Math.max(1, run.attempt()), true);
			}
			Call outer = current.get();
			// A test may have chosen the time.
			if (outer != null && outer.guarded == null) {
				return new Call(guarded, guarded.leases, outer.scheduledTime, outer.attempt, true);
			}
			boolean isInJob = !guarded.method.isLockedMethod() || isSingletonJob();
			return new Call(guarded, guarded.leases, Instant.now(), 1, isInJob);
		}

	}

}
