package io.dlock.internal.job;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Future;

import io.dlock.Lease;
import io.dlock.LockTimeoutException;
import io.dlock.annotation.MisfirePolicy;
import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.WithLock;
import io.dlock.context.CurrentJob;
import io.dlock.history.ForwardingStore;
import io.dlock.internal.core.InternalRegistry;
import io.dlock.internal.job.operations.JobOperations;
import io.dlock.internal.job.operations.JobReport;
import io.dlock.internal.job.scheduling.JobSchedulingConfigurer;
import io.dlock.internal.job.scheduling.JobTask;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.LockStore.LockStatus;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import io.dlock.testing.application.TestScheduling;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

/**
 * Tests for the advice on delayed executions in {@code docs/jobs.md}. Instead of waiting
 * for a scheduled time, the tests set the time that the store reports and fire the tasks.
 */
@Tag("database")
@Tag("slow")
class DelayedExecutionTests {

	private static final String KEY = "ledger";

	private static final String YEARLY = "0 0 0 1 1 *";

	private static final Instant DUE = Instant.parse("2026-01-01T00:00:00Z");

	private static final Duration HOUR = Duration.ofHours(1);

	@RegisterExtension
	private final TestApplications applications = new TestApplications(Duration.ofMinutes(5), Duration.ofMinutes(1));

	private final StoreClock clock = this.applications.registerBean(new StoreClock());

	private final Results results = this.applications.registerBean(new Results());

	private List<String> properties;

	@BeforeEach
	void startStore() {
		this.properties = this.applications.storeProperties(this.applications.redis(), "dlock.wait-timeout=100ms",
				"spring.lifecycle.timeout-per-shutdown-phase=200ms");
	}

	@Test
	void delayedExecutionRunsUnderEitherPolicyIfOneInstanceRemains() throws Exception {
		List<TestApplication> instances = startTwo("old", SharedKeyJobs.class);
		delayExecutions(instances);
		instances.get(0).close();
		await().untilAsserted(() -> assertThat(this.results.completed).containsExactlyInAnyOrder("skip", "run-once"));
	}

	@Test
	void successorsApplyMisfirePolicyToDelayedExecution() throws Exception {
		List<TestApplication> outgoing = startTwo("old", SharedKeyJobs.class);
		delayExecutions(outgoing);
		outgoing.get(1).close();
		outgoing.get(0).close();
		assertThat(this.results.completed).isEmpty();

		this.clock.time = DUE.plus(HOUR);
		List<TestApplication> successors = startTwo("new", SharedKeyJobs.class);
		assertOnlyExecution(successors, "run-once", KEY);
		assertThat(successors.get(0).bean(JobOperations.class).describe()).filteredOn((job) -> job.getProblem() != null)
			.singleElement()
			.returns("skip", JobReport::name)
			.returns(DUE, JobReport::overdueSince);
	}

	@Test
	void successorsRunRecentlyDelayedExecutionUnderEitherPolicy() throws Exception {
		List<TestApplication> outgoing = startTwo("old", SharedKeyJobs.class);
		delayExecutions(outgoing);
		outgoing.get(1).close();
		outgoing.get(0).close();

		this.clock.time = DUE.plusSeconds(300);
		startTwo("new", SharedKeyJobs.class);
		await().untilAsserted(() -> assertThat(this.results.completed).containsExactlyInAnyOrder("skip", "run-once"));
		assertThat(this.results.scheduledTimes).containsExactly(DUE, DUE);
	}

	/** The key passes directly from holder to waiter, so it is never free. */
	@Test
	void onlyQueuingJobRunsWhileKeyIsAlwaysHeld() throws Exception {
		TestApplication polling = start("polling", SharedKeyJobs.class);
		List<TestApplication> queuing = startTwo("queuing", QueuingJob.class);
		polling.hold(KEY);
		this.clock.time = DUE;
		fire(polling);
		queuing.forEach(DelayedExecutionTests::fireInBackground);
		awaitWaiters(polling, 1);

		TestApplication consumer = this.applications.start("consumer", this.properties, Ledger.class);
		assertThatExceptionOfType(LockTimeoutException.class).as("the job has outlasted the default timeout")
			.isThrownBy(consumer.bean(Ledger.class)::update);
		awaitWaiters(polling, 1);
		Future<Lease> next = consumer.request(KEY);
		awaitWaiters(polling, 2);
		assertThat(this.results.completed).isEmpty();

		polling.held(KEY).close();
		Lease lease = next.get();
		fire(polling);
		assertOnlyExecution(queuing, "rebuild", "rebuild");

		lease.close();
		await("the other jobs run once the key is free").untilAsserted(
				() -> assertThat(this.results.completed).containsExactlyInAnyOrder("rebuild", "skip", "run-once"));
	}

	@Test
	void successorRunsQueuingJobWhenDeploymentInterruptsItsWait() throws Exception {
		TestApplication holder = this.applications.start("holder", this.properties);
		holder.hold(KEY);
		TestApplication outgoing = start("old", QueuingJob.class);
		this.clock.time = DUE;
		fireInBackground(outgoing);
		awaitWaiters(holder, 1);
		outgoing.close();
		awaitWaiters(holder, 0);

		this.clock.time = DUE.plus(HOUR);
		List<TestApplication> successors = startTwo("new", QueuingJob.class);
		awaitWaiters(holder, 1);
		holder.held(KEY).close();
		assertOnlyExecution(successors, "rebuild", "rebuild");
	}

	private List<TestApplication> startTwo(String name, Class<?> jobs) {
		return List.of(start(name + "1", jobs), start(name + "2", jobs));
	}

	private TestApplication start(String name, Class<?> jobs) {
		return this.applications.start(name, this.properties, jobs, Ledger.class, TestScheduling.class);
	}

	/** Makes both jobs due while the first instance holds their key. */
	private void delayExecutions(List<TestApplication> instances) throws InterruptedException {
		TestApplication first = instances.get(0);
		await("the schedules of both jobs are recorded").until(() -> describe(first, KEY).metadata().size() == 4);
		first.hold(KEY);
		this.clock.time = DUE;
		instances.forEach(DelayedExecutionTests::fire);
		assertThat(this.results.completed).isEmpty();
	}

	/** Waits for a job to complete, and verifies that further firings run nothing. */
	private void assertOnlyExecution(List<TestApplication> instances, String job, String key) {
		await().until(() -> this.results.completed.contains(job) && describe(instances.get(0), key).holder() == null);
		instances.forEach(DelayedExecutionTests::fire);
		assertThat(this.results.completed).containsExactly(job);
		assertThat(this.results.scheduledTimes).containsExactly(DUE);
	}

	private static void fire(TestApplication instance) {
		instance.bean(JobSchedulingConfigurer.class).tasks().forEach(JobTask::run);
	}

	private static void fireInBackground(TestApplication instance) {
		instance.bean(ThreadPoolTaskScheduler.class).execute(() -> fire(instance));
	}

	private static void awaitWaiters(TestApplication instance, int count) {
		await().untilAsserted(() -> assertThat(describe(instance, KEY).waiters()).hasSize(count));
	}

	private static LockStatus describe(TestApplication instance, String key) {
		return instance.bean(InternalRegistry.class).describe(key);
	}

	/** Replaces the time that the store reports to jobs. */
	static class StoreClock implements BeanPostProcessor {

		private volatile Instant time = DUE.minus(HOUR);

		@Override
		public Object postProcessAfterInitialization(Object bean, String beanName) {
			if (!(bean instanceof LockStore store)) {
				return bean;
			}
			return new ForwardingStore(store) {

				@Override
				public CompletionStage<LockStatus> describe(String key) {
					// Read first, so that an earlier poll finds nothing due.
					Instant now = StoreClock.this.time;
					return super.describe(key)
						.thenApply((lock) -> new LockStatus(lock.holder(), lock.waiters(), lock.metadata(), now));
				}

			};
		}

	}

	static class Results {

		private final List<String> completed = new CopyOnWriteArrayList<>();

		private final List<Instant> scheduledTimes = new CopyOnWriteArrayList<>();

		void add(String job) {
			this.scheduledTimes.add(CurrentJob.scheduledTime());
			this.completed.add(job);
		}

	}

	static class SharedKeyJobs {

		@Autowired
		private Results results;

		@SingletonJob(name = "skip", key = KEY, maxRetries = 3)
		@Scheduled(cron = YEARLY, zone = "UTC")
		void skip() {
			this.results.add("skip");
		}

		@SingletonJob(name = "run-once", key = KEY, misfire = MisfirePolicy.RUN_ONCE)
		@Scheduled(cron = YEARLY, zone = "UTC")
		void runOnce() {
			this.results.add("run-once");
		}

	}

	static class QueuingJob {

		@Autowired
		private Ledger ledger;

		@SingletonJob(name = "rebuild", maxRetries = 1)
		@Scheduled(cron = YEARLY, zone = "UTC")
		void rebuild() {
			this.ledger.rebuild();
		}

	}

	static class Ledger {

		@Autowired
		private Results results;

		@WithLock(key = KEY, waitTimeout = "1h")
		void rebuild() {
			this.results.add("rebuild");
		}

		@WithLock(KEY)
		void update() {
		}

	}

}
