package io.dlock.internal.job.execution;

import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;

import io.dlock.internal.job.definition.JobPolicy;
import io.dlock.internal.job.definition.TestPolicies;
import io.dlock.internal.job.scheduling.Schedule;
import io.dlock.internal.job.scheduling.TestTasks;
import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.LockStore.Metadata;
import io.dlock.internal.store.LockStore.ReleaseRequest;
import io.dlock.internal.store.StoreEpoch;
import io.dlock.internal.store.memory.InMemoryLockStore;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

import org.springframework.scheduling.support.CronTrigger;
import org.springframework.scheduling.support.SimpleTriggerContext;

/**
 * The instances of one job and their store, which can lose writes. The store's clock
 * moves only when a test sets it, and begins at midnight UTC.
 */
final class TestFleet implements AfterEachCallback {

	private final AtomicLong nanos = new AtomicLong();

	private final InMemoryLockStore store = new InMemoryLockStore(this.nanos::get);

	private final Instant midnight = this.store.now().truncatedTo(ChronoUnit.DAYS).plus(Duration.ofDays(1));

	private final List<TestInstance> instances = new ArrayList<>();

	private Map<String, String> snapshot = Map.of();

	volatile StoreEpoch epoch = new StoreEpoch("first", "first");

	JobPolicy policy = TestPolicies.defaults();

	Duration ttl = Duration.ofSeconds(10);

	TestFleet() {
		this.store.start("test", (id) -> {
		});
		setTime("PT0S");
	}

	/** Returns a cron schedule without a zone, as an instance in some zone sees it. */
	static Schedule cron(String expression, String instanceZone) {
		Schedule schedule = TestTasks.triggeredBy(new CronTrigger(expression));
		Objects.requireNonNull(schedule.fireTimes())
			.nextExecution(new SimpleTriggerContext(Clock.system(ZoneId.of(instanceZone))));
		return schedule;
	}

	/** Starts an instance, which polls once. */
	TestInstance start(Schedule schedule) {
		TestInstance instance = create(schedule);
		instance.poll(instance.task());
		return instance;
	}

	/** Starts an instance that has not read the job yet. */
	TestInstance create(Schedule schedule) {
		TestInstance instance = new TestInstance("i" + this.instances.size(), this.store.forAnotherInstance(),
				this.policy, this.ttl);
		this.instances.add(instance);
		instance.statusFilter = (status) -> status.withEpoch(this.epoch);
		instance.schedule = schedule;
		return instance;
	}

	Instant time(String sinceMidnight) {
		return this.midnight.plus(Duration.parse(sinceMidnight));
	}

	void setTime(String sinceMidnight) {
		advance(Duration.between(this.store.now(), time(sinceMidnight)));
	}

	void advance(Duration time) {
		this.nanos.addAndGet(time.toNanos());
	}

	Map<String, String> metadata() {
		return this.store.describe("job").toCompletableFuture().join().metadata();
	}

	void takeSnapshot() {
		this.snapshot = metadata();
	}

	/** Restarts the store from its snapshot, if any, without notifying the instances. */
	void crash() {
		this.store.clear();
		this.snapshot.forEach((name, entry) -> {
			String[] parts = entry.split(" ", 2);
			this.store.release(new ReleaseRequest(new GrantId("job", "snapshot", 1), Duration.ZERO,
					new Metadata(name, Long.parseLong(parts[0]), parts[1], Duration.ofDays(1000))));
		});
		String next = this.epoch.runId() + "+";
		this.epoch = new StoreEpoch(next, next);
	}

	@Override
	public void afterEach(ExtensionContext context) {
		this.instances.forEach(TestInstance::close);
	}

}
