package io.dlock.internal.job.scheduling;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Delayed;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;

import io.dlock.testing.ThreadPerTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

import org.springframework.scheduling.Trigger;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;
import org.springframework.scheduling.support.PeriodicTrigger;
import org.springframework.scheduling.support.SimpleTriggerContext;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.mockito.Mockito.mock;

/**
 * Tests for the checks of a {@link JobTask}.
 */
class JobTaskTests {

	private static final Duration HOUR = Duration.ofHours(1);

	private static final Duration DAY = Duration.ofDays(1);

	private final PreemptedScheduler scheduler = new PreemptedScheduler();

	private volatile Runnable firing = () -> {
	};

	private final JobTask task = new JobTask(() -> this.firing.run(), null, (job) -> false, this.scheduler,
			Schedule.ofFixedRate(DAY), Duration.ZERO, false);

	@BeforeEach
	void start() {
		this.scheduler.setRemoveOnCancelPolicy(true);
		this.scheduler.initialize();
	}

	@AfterEach
	void stop() {
		this.scheduler.shutdown();
	}

	/** This would deadlock if the scheduler were called under a lock. */
	@Test
	void checkThatRunsBeforeItsSubmissionReturnsKeepsItsSuccessor() {
		this.firing = () -> this.task.scheduleCheck(CheckReason.BLOCKED, HOUR);
		this.scheduler.afterSubmission.set(this::awaitFiring);
		this.task.scheduleCheck(CheckReason.BLOCKED, Duration.ZERO);
		assertThat(hoursUntilChecks()).containsExactly(1L);
	}

	@Test
	void runningCheckDoesNotCoverItsSuccessor() {
		CompletableFuture<Void> submitted = new CompletableFuture<>();
		this.firing = () -> {
			submitted.join();
			this.task.scheduleCheck(CheckReason.BLOCKED, HOUR);
		};
		this.task.scheduleCheck(CheckReason.BLOCKED, Duration.ZERO);
		assertThat(this.task.acceptsPolling()).isFalse();
		submitted.complete(null);
		awaitFiring();
		assertThat(hoursUntilChecks()).containsExactly(1L);
		assertThat(this.task.acceptsPolling()).isTrue();
	}

	@Test
	void hungCheckPreventsPollingOnlyUntilNextCheck() throws Exception {
		CompletableFuture<Void> started = new CompletableFuture<>();
		CompletableFuture<Void> resumed = new CompletableFuture<>();
		this.firing = () -> {
			started.complete(null);
			resumed.join();
		};
		this.task.scheduleCheck(CheckReason.BLOCKED, Duration.ZERO);
		started.get();
		this.task.scheduleCheck(CheckReason.BLOCKED, HOUR);
		boolean acceptsPolling = this.task.acceptsPolling();
		resumed.complete(null);
		assertThat(acceptsPolling).isTrue();
	}

	@Test
	void laterCheckDoesNotReplaceEarlierOne() {
		this.task.scheduleCheck(CheckReason.BLOCKED, HOUR);
		this.task.scheduleCheck(CheckReason.BLOCKED, DAY);
		assertThat(hoursUntilChecks()).containsExactly(1L);
	}

	@Test
	void earlierCheckDoesNotReplaceLaterOne() {
		this.task.scheduleCheck(CheckReason.BLOCKED, DAY);
		this.task.scheduleCheck(CheckReason.BLOCKED, HOUR);
		assertThat(hoursUntilChecks()).containsExactly(1L, 24L);
	}

	/** Only a poll schedules a check for the time at which a crash is presumed. */
	@Test
	void pollDoesNotRelyOnEarlierCheck() throws Exception {
		this.scheduler.submit(() -> {
			this.task.scheduleCheck(CheckReason.BLOCKED, Duration.ofSeconds(1));
			this.task.scheduleCheck(CheckReason.POLL, Duration.ofSeconds(2));
			assertThat(hoursUntilChecks()).hasSize(2);
			assertThat(this.task.acceptsPolling()).isFalse();
		}).get();
	}

	/** During an outage, every firing blocks the scheduler and requests a check. */
	@Test
	void checksDoNotPileUpWhileSchedulerIsBusy() throws Exception {
		this.scheduler.submit(() -> {
			for (int i = 0; i < 10; i++) {
				this.task.scheduleCheck(CheckReason.BLOCKED, Duration.ofSeconds(-i));
			}
			assertThat(hoursUntilChecks()).containsExactly(0L);
		}).get();
	}

	@Test
	void slowSubmissionDoesNotPostponeCheck() {
		this.task.scheduleCheck(CheckReason.BLOCKED, HOUR);
		Instant submittedAt = Instant.now();
		await().until(() -> Instant.now().isAfter(submittedAt.plusMillis(20)));
		SimpleTriggerContext context = new SimpleTriggerContext();
		assertThat(this.scheduler.trigger.nextExecution(context)).isBefore(submittedAt.plus(HOUR).plusMillis(10));
	}

	@Test
	void cancelChecksCancelsConcurrentlySubmittedChecks() {
		this.scheduler.afterSubmission.set(() -> this.task.scheduleCheck(CheckReason.BLOCKED, HOUR));
		this.task.scheduleCheck(CheckReason.BLOCKED, DAY);
		this.task.cancelChecks();
		assertThat(hoursUntilChecks()).isEmpty();
	}

	@Test
	void cancelChecksCancelsCheckThatIsBeingSubmitted() {
		this.scheduler.afterSubmission.set(this.task::cancelChecks);
		this.task.scheduleCheck(CheckReason.BLOCKED, HOUR);
		assertThat(hoursUntilChecks()).isEmpty();
	}

	@Test
	void cancelChecksAppliesToTaskThatIsBeingRegistered() {
		JobSchedulingConfigurer configurer = new JobSchedulingConfigurer(mock(), () -> true, (value) -> value, false);
		ScheduledTaskRegistrar registrar = new ScheduledTaskRegistrar();
		registrar.setTaskScheduler(this.scheduler);
		configurer.configureTasks(registrar);
		PeriodicTrigger trigger = new PeriodicTrigger(DAY);
		trigger.setInitialDelay(DAY);
		this.scheduler.afterSubmission.set(configurer::cancelChecks);
		ScheduledFuture<?> schedule = registrar.getScheduler().schedule(this.firing, trigger);
		configurer.tasks().iterator().next().scheduleCheck(CheckReason.BLOCKED, HOUR);
		schedule.cancel(false);
		assertThat(hoursUntilChecks()).isEmpty();
	}

	private void awaitFiring() {
		await().until(() -> this.scheduler.getScheduledThreadPoolExecutor().getCompletedTaskCount() > 0);
	}

	private List<Long> hoursUntilChecks() {
		return this.scheduler.getScheduledThreadPoolExecutor()
			.getQueue()
			.stream()
			.map((check) -> Math.round(((Delayed) check).getDelay(TimeUnit.MINUTES) / 60.0))
			.sorted()
			.toList();
	}

	/** Lets another thread act before the next submission returns. */
	@SuppressWarnings("serial")
	private static final class PreemptedScheduler extends ThreadPoolTaskScheduler {

		private final AtomicReference<Runnable> afterSubmission = new AtomicReference<>();

		private volatile Trigger trigger;

		@Override
		public ScheduledFuture<?> schedule(Runnable task, Trigger trigger) {
			this.trigger = trigger;
			Runnable action = this.afterSubmission.getAndSet(null);
			ScheduledFuture<?> future = super.schedule(task, trigger);
			if (action != null) {
				CompletableFuture.runAsync(action, ThreadPerTask.EXECUTOR).join();
			}
			return future;
		}

	}

}
