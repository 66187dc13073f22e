package io.dlock.internal.job.scheduling;

import java.lang.reflect.Method;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.regex.Pattern;

import io.dlock.annotation.SingletonJob;
import io.dlock.internal.job.definition.JobCatalog;
import io.dlock.internal.job.definition.JobDefinition;
import io.micrometer.observation.ObservationRegistry;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.aop.support.AopUtils;
import org.springframework.core.Ordered;
import org.springframework.core.SpringVersion;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.core.annotation.Order;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.Trigger;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;
import org.springframework.scheduling.config.Task;
import org.springframework.scheduling.support.CronTrigger;
import org.springframework.scheduling.support.PeriodicTrigger;
import org.springframework.scheduling.support.ScheduledMethodRunnable;

/**
 * Decorates the application's scheduler so that each task is wrapped in a
 * {@link JobTask}, which makes its schedule known to the {@link SingletonJob} methods
 * that it calls.
 */
@Order(Ordered.HIGHEST_PRECEDENCE)
public final class JobSchedulingConfigurer implements SchedulingConfigurer {

	private static final Logger logger = LoggerFactory.getLogger(JobSchedulingConfigurer.class);

	private static final String SCHEDULER_LOCK_ANNOTATION = "net.javacrumbs.shedlock.spring.annotation.SchedulerLock";

	/** A class name and a method name, unlike the result of {@code Object.toString()}. */
	private static final Pattern REACTIVE_TASK_NAME = Pattern.compile("[^@\\s]+\\.[^@.()]+");

	private final JobCatalog jobs;

	/** Whether the application may have jobs. If not, the scheduler is not decorated. */
	private final BooleanSupplier hasJobs;

	/** Starts a reactive job. */
	private final Consumer<JobDefinition> subscriber;

	private final Map<JobTask, ScheduledFuture<?>> tasks = new ConcurrentHashMap<>();

	/**
	 * A task without fire times that retries the failed executions of jobs which no task
	 * has called on this instance yet. Null if scheduling is not enabled.
	 */
	private volatile @Nullable JobTask fallbackTask;

	/**
	 * Creates a configurer.
	 * @param hasJobs returns whether the application may have jobs
	 * @param subscriber invokes a reactive job and subscribes to it
	 */
	public JobSchedulingConfigurer(JobCatalog jobs, BooleanSupplier hasJobs, Consumer<JobDefinition> subscriber) {
		this.subscriber = subscriber;
		this.hasJobs = hasJobs;
		this.jobs = jobs;
	}

	@Override
	public void configureTasks(ScheduledTaskRegistrar registrar) {
		TaskScheduler scheduler = Objects.requireNonNull(registrar.getScheduler());
		if (scheduler instanceof JobScheduler || !this.hasJobs.getAsBoolean()) {
			return;
		}
		// Read lazily, because a later configurer may set the registry.
		Supplier<ObservationRegistry> observations = () -> Objects
			.requireNonNullElse(registrar.getObservationRegistry(), ObservationRegistry.NOOP);
		JobTask fallbackTask = new JobTask(() -> {
		}, null, scheduler, Schedule.UNKNOWN, Duration.ZERO, observations, this.subscriber);
		this.fallbackTask = fallbackTask;
		warnIfSpringIsUnsupported(fallbackTask);
		registrar.setTaskScheduler(new JobScheduler(scheduler, this.jobs, this.subscriber, this.tasks, observations));
	}

	/** Verifies that the two private fields of Spring that dlock reads still exist. */
	private static void warnIfSpringIsUnsupported(Runnable sample) {
		boolean canUnwrapTasks = JobTask.unwrap(new Task(sample).getRunnable()) == sample;
		boolean canEvaluateCron = new FireTimes(new CronTrigger("@yearly")).after(Instant.EPOCH) != null;
		if (!canUnwrapTasks || !canEvaluateCron) {
			logger.warn(
					"This version of dlock does not fully support Spring Framework {}, so missed executions may not be detected. Upgrade dlock",
					SpringVersion.getVersion());
		}
	}

	public @Nullable JobTask fallbackTask() {
		return this.fallbackTask;
	}

	/** Returns the tracked tasks, except those whose beans have been destroyed. */
	public Set<JobTask> tasks() {
		this.tasks.values().removeIf(Future::isCancelled);
		return this.tasks.keySet();
	}

	private record JobScheduler(TaskScheduler delegate, JobCatalog jobs, Consumer<JobDefinition> subscriber,
			Map<JobTask, ScheduledFuture<?>> tasks,
			Supplier<ObservationRegistry> observations) implements TaskScheduler {

		@Override
		public Clock getClock() {
			return this.delegate.getClock();
		}

		@Override
		public @Nullable ScheduledFuture<?> schedule(Runnable task, Trigger trigger) {
			if (trigger instanceof PeriodicTrigger periodic) {
				Duration period = periodic.getPeriodDuration();
				return register(task,
						periodic.isFixedRate() ? Schedule.ofFixedRate(period) : Schedule.ofFixedDelay(period),
						getClock().instant(), (wrapped) -> this.delegate.schedule(wrapped, trigger));
			}
			FireTimes fireTimes = new FireTimes(trigger);
			return register(task, Schedule.of(fireTimes), getClock().instant(),
					(wrapped) -> this.delegate.schedule(wrapped, fireTimes));
		}

		/** A one-time task runs on every instance, but it must still respect a pause. */
		@Override
		public ScheduledFuture<?> schedule(Runnable task, Instant startTime) {
			return register(task, Schedule.ONCE, startTime, (wrapped) -> this.delegate.schedule(wrapped, startTime));
		}

		@Override
		public ScheduledFuture<?> scheduleAtFixedRate(Runnable task, Instant startTime, Duration period) {
			return register(task, Schedule.ofFixedRate(period), startTime,
					(wrapped) -> this.delegate.scheduleAtFixedRate(wrapped, startTime, period));
		}

		@Override
		public ScheduledFuture<?> scheduleAtFixedRate(Runnable task, Duration period) {
			return scheduleAtFixedRate(task, getClock().instant(), period);
		}

		@Override
		public ScheduledFuture<?> scheduleWithFixedDelay(Runnable task, Instant startTime, Duration delay) {
			return register(task, Schedule.ofFixedDelay(delay), startTime,
					(wrapped) -> this.delegate.scheduleWithFixedDelay(wrapped, startTime, delay));
		}

		@Override
		public ScheduledFuture<?> scheduleWithFixedDelay(Runnable task, Duration delay) {
			return scheduleWithFixedDelay(task, getClock().instant(), delay);
		}

		/**
		 * Wraps and submits a task. ShedLock inspects the tasks that a scheduler
		 * receives, so its tasks are not wrapped, unless they are also jobs, as during a
		 * migration.
		 */
		private ScheduledFuture<?> register(Runnable task, Schedule schedule, Instant startTime,
				Function<Runnable, @Nullable ScheduledFuture<?>> submit) {
			JobDefinition job;
			if (JobTask.unwrap(task) instanceof ScheduledMethodRunnable method) {
				job = this.jobs.find(method.getTarget(), method.getMethod());
				if (job == null && hasShedLock(method)) {
					return submit.apply(task);
				}
			}
			else {
				job = findReactiveJob(task);
			}
			JobTask jobTask = new JobTask(task, job, this.delegate, schedule,
					Duration.between(getClock().instant(), startTime), this.observations, this.subscriber);
			ScheduledFuture<?> future = submit.apply(jobTask);
			// An application may submit any number of one-time tasks, which must not pile
			// up.
			boolean tracked = jobTask.isJob() || !schedule.equals(Schedule.ONCE);
			// A mock scheduler returns null.
			if (future != null && tracked) {
				this.tasks.put(jobTask, future);
			}
			return future;
		}

		/**
		 * Identifies a reactive job by the name of its task, which Actuator also
		 * displays. An unidentified task counts as code that calls a job, so it is still
		 * safe.
		 */
		private @Nullable JobDefinition findReactiveJob(Runnable task) {
			Class<?> type = JobTask.unwrap(task).getClass();
			if (!type.getName().startsWith("org.springframework.scheduling.annotation.")) {
				return null;
			}
			String name = task.toString();
			List<JobDefinition> jobs = this.jobs.findReactiveJobs(name);
			if (jobs.size() > 1) {
				logger
					.warn("{} are reactive methods of the same class, so dlock cannot tell their schedules apart until"
							+ " they first fire, and does not detect missed executions. Give each bean its own subclass",
							jobs);
			}
			else if (!REACTIVE_TASK_NAME.matcher(name).matches()) {
				logger.warn(
						"This version of dlock cannot identify the reactive @Scheduled methods of Spring Framework"
								+ " {}, so missed executions may not be detected. Upgrade dlock",
						SpringVersion.getVersion());
			}
			return (jobs.size() == 1) ? jobs.get(0) : null;
		}

		private static boolean hasShedLock(ScheduledMethodRunnable task) {
			Method method = AopUtils.getMostSpecificMethod(task.getMethod(), AopUtils.getTargetClass(task.getTarget()));
			return MergedAnnotations.from(method, SearchStrategy.TYPE_HIERARCHY).isPresent(SCHEDULER_LOCK_ANNOTATION);
		}

	}

}
