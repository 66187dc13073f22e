package io.dlock.internal.job.scheduling;

import java.lang.reflect.Method;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Supplier;

import io.dlock.annotation.SingletonJob;
import io.dlock.internal.aop.ReactiveMethods;
import io.dlock.internal.job.definition.JobDefinition;
import io.micrometer.observation.ObservationRegistry;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.support.AopUtils;
import org.springframework.beans.DirectFieldAccessor;
import org.springframework.core.task.TaskRejectedException;
import org.springframework.scheduling.SchedulingAwareRunnable;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.config.Task;
import org.springframework.scheduling.support.ScheduledMethodRunnable;

/**
 * Wraps a scheduled task of the application and associates it with its {@link Schedule}.
 * The task either is a {@link SingletonJob} method, or is other code that may call jobs.
 * <p>
 * Besides its regular trigger, a task can schedule a <em>check</em>: one additional call
 * of a job, which runs only if the job's history shows that an execution is due. Retries
 * and late executions start this way.
 */
public final class JobTask implements SchedulingAwareRunnable {

	/** How often each instance polls for executions that no trigger will start. */
	public static final Duration POLL_INTERVAL = Duration.ofSeconds(5);

	/** A task with a longer period is treated as a one-time task. */
	private static final Duration MAX_PERIOD = Duration.ofDays(36_500);

	/** An execution that is due later than this is left to a later poll. */
	private static final Duration MAX_CHECK_LEAD_TIME = POLL_INTERVAL.multipliedBy(2);

	/** How long a manual execution waits for a thread before it is withdrawn. */
	private static final Duration MANUAL_START_TIMEOUT = Duration.ofSeconds(5);

	private final Runnable delegate;

	private final TaskScheduler scheduler;

	private final Supplier<ObservationRegistry> observations;

	private final Consumer<JobDefinition> subscriber;

	private final Schedule schedule;

	/** The value of {@link System#nanoTime()} at which the initial delay ends. */
	private final long startNanos;

	private final boolean jobMethod;

	private final Set<String> jobIds = ConcurrentHashMap.newKeySet();

	/** The most recently scheduled check, by job id. */
	private final Map<String, ScheduledFuture<?>> checks = new ConcurrentHashMap<>();

	/**
	 * Creates a task.
	 * @param job the job that the delegate invokes, or {@code null} if it is other code
	 * @param subscriber starts a reactive job
	 */
	JobTask(Runnable delegate, @Nullable JobDefinition job, TaskScheduler scheduler, Schedule schedule,
			Duration initialDelay, Supplier<ObservationRegistry> observations, Consumer<JobDefinition> subscriber) {
		this.delegate = delegate;
		this.scheduler = scheduler;
		this.observations = observations;
		this.subscriber = subscriber;
		this.schedule = schedule;
		this.startNanos = System.nanoTime() + shortest(initialDelay, MAX_PERIOD).toNanos();
		this.jobMethod = job != null;
		if (job != null) {
			this.jobIds.add(job.id());
		}
	}

	/**
	 * Returns the runnable inside Spring's outcome-tracking wrapper, which has no
	 * accessor for it. Returns the wrapper if this Spring version lacks the expected
	 * field.
	 */
	static Object unwrap(Runnable task) {
		if (task.getClass().getEnclosingClass() != Task.class) {
			return task;
		}
		try {
			return Objects.requireNonNull(new DirectFieldAccessor(task).getPropertyValue("runnable"));
		}
		catch (RuntimeException ex) {
			return task;
		}
	}

	/** Runs the task when its trigger fires. */
	@Override
	public void run() {
		new TaskFiring(this, null, this.delegate).run();
	}

	public Schedule schedule() {
		return this.schedule;
	}

	/** Returns whether Spring has created the task for a {@code @Scheduled} method. */
	public boolean isScheduledMethod() {
		return unwrap(this.delegate).getClass().getName().startsWith("org.springframework.scheduling.");
	}

	/** Returns whether the task is a job, as opposed to code that may call jobs. */
	public boolean isJob() {
		return this.jobMethod;
	}

	/**
	 * Returns whether a job is known to be due at each of the schedule's fire times.
	 * Other code might call a job at only some of them.
	 */
	public boolean isJobWithFireTimes() {
		return isJob() && this.schedule.fireTimes() != null;
	}

	public boolean isRecurring() {
		return this.schedule.period() == null || this.schedule.period().compareTo(MAX_PERIOD) <= 0;
	}

	/** Returns the ids of the jobs that the task is, or has been seen to call. */
	public Set<String> jobIds() {
		return Collections.unmodifiableSet(this.jobIds);
	}

	public void addJob(JobDefinition job) {
		this.jobIds.add(job.id());
	}

	/** Returns the end of the initial delay, given the current time of the store. */
	public Instant startTime(Instant now) {
		return now.plusNanos(this.startNanos - System.nanoTime());
	}

	/**
	 * Schedules a check for a due time, unless the trigger or a later poll will cover it.
	 * <p>
	 * "Soon" is judged by whichever clock is ahead: if the scheduler is three minutes
	 * ahead of the store, its trigger for 02:00 has already fired at 01:57 and will not
	 * fire again. Code with a fixed rate or delay always gets a check, because its
	 * trigger is unaware of executions on other instances and polling does not start it.
	 * @param now the current time of the store
	 */
	public void scheduleCheckIfSoon(JobDefinition job, Instant dueAt, Instant now) {
		FireTimes fireTimes = this.schedule.fireTimes();
		Instant schedulerTime = (fireTimes != null) ? fireTimes.clock().instant() : now;
		Instant leadingTime = schedulerTime.isAfter(now) ? schedulerTime : now;
		Duration leadTime = shortest(this.schedule.timeToNext(leadingTime).dividedBy(2), MAX_CHECK_LEAD_TIME);
		boolean soon = Duration.between(leadingTime, dueAt).compareTo(leadTime) <= 0;
		boolean periodicCode = fireTimes == null && !isJob();
		if (soon || periodicCode) {
			scheduleCheck(job, Duration.between(now, dueAt));
		}
	}

	/** Schedules a check of a job, replacing any pending check as outdated. */
	public void scheduleCheck(JobDefinition job, Duration delay) {
		try {
			ScheduledFuture<?> check = scheduleOnce(new TaskFiring(this, null, invocationOf(job)), delay);
			ScheduledFuture<?> previous = (check != null) ? this.checks.put(job.id(), check) : null;
			if (previous != null) {
				previous.cancel(false);
			}
		}
		catch (TaskRejectedException ex) {
			// The application is shutting down.
		}
	}

	/** Returns whether a check is running the job or waiting for a scheduler thread. */
	public boolean isCheckInProgress(JobDefinition job) {
		ScheduledFuture<?> check = this.checks.get(job.id());
		return check != null && !check.isDone() && check.getDelay(TimeUnit.NANOSECONDS) <= 0;
	}

	/**
	 * Submits an additional firing to the task's scheduler. Checks and manual executions
	 * both take this path, so the scheduler's decorators and error handler apply to them.
	 * A trigger is used because only its context exposes the clock of the scheduler to
	 * which a routing scheduler delegates.
	 */
	private @Nullable ScheduledFuture<?> scheduleOnce(TaskFiring firing, Duration delay) {
		return this.scheduler.schedule(firing,
				(context) -> (context.lastCompletion() == null) ? context.getClock().instant().plus(delay) : null);
	}

	/**
	 * Returns an invocation of the job without the application code around it, observed
	 * like a {@code @Scheduled} method.
	 */
	private Runnable invocationOf(JobDefinition job) {
		if (isJob()) {
			return this.delegate;
		}
		if (ReactiveMethods.isReactive(job.method())) {
			return () -> this.subscriber.accept(job);
		}
		return () -> {
			Object bean = job.bean().get();
			Method method = AopUtils.selectInvocableMethod(job.method(), bean.getClass());
			new ScheduledMethodRunnable(bean, method, getQualifier(), this.observations).run();
		};
	}

	/**
	 * Starts a manual execution on the task's scheduler.
	 * @return a future that completes with whether the job has acquired its lock, or
	 * exceptionally if it could not start
	 */
	public CompletableFuture<Boolean> startManually(JobDefinition job, String user) {
		CompletableFuture<Boolean> started = new CompletableFuture<>();
		TaskFiring firing = new TaskFiring(this, user, () -> {
			try {
				invocationOf(job).run();
			}
			catch (RuntimeException | Error ex) {
				// Informs the operator if the call failed before it reached the lock.
				started.completeExceptionally(ex);
				throw ex;
			}
		});
		firing.reportDecisionTo(job, started);
		// Decorators copy the context of the submitting thread. A new thread keeps the
		// operator's security context and tenant out of the execution.
		Thread thread = new Thread(null, () -> submitManualExecution(firing, job), "dlock-manual-run", 0, false);
		thread.setDaemon(true);
		thread.start();
		return started;
	}

	/** Withdraws a call that cannot start, so that it does not run unexpectedly later. */
	private void submitManualExecution(TaskFiring firing, JobDefinition job) {
		try {
			ScheduledFuture<?> unused = scheduleOnce(firing, Duration.ZERO);
			firing.decision(job).get(MANUAL_START_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
		}
		catch (TimeoutException ex) {
			String message = ("%s did not start within %d seconds, so the request was withdrawn. If all threads are"
					+ " busy, increase spring.task.scheduling.pool.size or the size of the job's executor")
				.formatted(job, MANUAL_START_TIMEOUT.toSeconds());
			firing.withdraw(job, new IllegalStateException(message));
		}
		catch (Throwable ex) {
			firing.withdraw(job, ex);
		}
	}

	private static Duration shortest(Duration first, Duration second) {
		return (first.compareTo(second) < 0) ? first : second;
	}

	@Override
	public @Nullable String getQualifier() {
		if (this.delegate instanceof SchedulingAwareRunnable aware) {
			return aware.getQualifier();
		}
		return null;
	}

	@Override
	public String toString() {
		return this.delegate.toString();
	}

}
