package io.dlock.internal.job.history;

import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

import io.dlock.internal.job.definition.JobPolicy;
import io.dlock.internal.job.history.ExecutionRecord.State;
import io.dlock.internal.job.scheduling.FireTimes;
import io.dlock.internal.job.scheduling.Schedule;
import io.dlock.internal.job.scheduling.TestTasks;
import io.dlock.internal.store.StoreEpoch;
import org.jspecify.annotations.Nullable;

import org.springframework.scheduling.support.CronTrigger;

/**
 * Simulates one job on three instances in steps of a second, using the real
 * {@link ExecutionPlanner} and {@link JobHistory}. Instances shut down, crash, stall and
 * get disconnected, and their clocks are skewed. Each command may be delayed, lost, or
 * executed after its sender has timed out.
 * <p>
 * With {@link Faults#RESTARTS}, the store also restarts from a snapshot, and all
 * instances are replaced together. The real {@link RestoreWindow} and
 * {@link HistoryCoverage} must then keep a scheduled time from running again.
 * <p>
 * In a chaotic simulation, operators also start and cancel executions, deployments change
 * the schedule, and the store loses writes or has a wrong clock. Fewer guarantees are
 * then checked.
 */
final class JobSimulation {

	private static final int TTL = 10;

	private static final int PERIOD = 60;

	private static final int END = 1800;

	private static final Schedule EACH_MINUTE = cron("0 * * * * *");

	private static final List<Schedule> SCHEDULES = List.of(EACH_MINUTE, cron("30 * * * * *"),
			TestTasks.fixedRate(Duration.ofSeconds(PERIOD)), TestTasks.fixedDelay(Duration.ofSeconds(PERIOD)));

	/** No faults are injected after this time, so the job must recover. */
	private static final int END_OF_FAULTS = END - 250;

	/** A defect that is injected to verify that the simulation detects it. */
	enum Bug {

		NONE, DROPS_LATEST_EXECUTION, CLAIMS_WITHOUT_COMPARING, IGNORES_RESTORE_WINDOW, DOES_NOT_RESTORE,
		CATCHES_UP_WITHOUT_COVERAGE

	}

	enum Faults {

		INSTANCES, RESTARTS, CHAOS

	}

	/** How many seconds after a restart a responsive instance restores what it knows. */
	private static final int MAX_RESTORE_DELAY = 4;

	private final Bug bug;

	private final boolean chaotic;

	private final boolean restarts;

	private final Schedule schedule;

	private final JobPolicy policy;

	private final Random random;

	private final int maxDuration;

	private final List<Instance> instances;

	private final Store store = new Store();

	final List<String> log = new ArrayList<>();

	final TreeMap<Integer, List<Integer>> starts = new TreeMap<>();

	private final Set<Integer> succeeded = new HashSet<>();

	private final Map<Integer, Integer> failures = new HashMap<>();

	private final Set<Integer> skipped = new HashSet<>();

	private final Map<Integer, Set<Instance>> unavailable = new HashMap<>();

	private final List<String> violations = new ArrayList<>();

	/** The times that the store lost, and that no instance could restore in time. */
	private final Set<Integer> forgotten = new HashSet<>();

	/** How many executions were due before their instance had started. */
	int caughtUp;

	private int now;

	private int lastStart = -PERIOD;

	/**
	 * Creates a simulation in which the clocks of the instances are skewed by seconds.
	 */
	JobSimulation(Bug bug, Faults faults, JobPolicy policy, int clockSkew, long seed) {
		this.bug = bug;
		this.chaotic = faults == Faults.CHAOS;
		this.restarts = faults == Faults.RESTARTS;
		this.policy = policy;
		this.random = new Random(seed);
		this.log.add("seed " + seed);
		this.schedule = (this.restarts || this.random.nextInt(3) > 0) ? EACH_MINUTE
				: SCHEDULES.get(this.random.nextInt(4));
		this.maxDuration = List.of(2, 5, 20, 50, 90).get(this.random.nextInt(this.chaotic ? 3 : 5));
		this.instances = Stream.of(-clockSkew, 0, clockSkew).map(Instance::new).toList();
	}

	private static Schedule cron(String expression) {
		return TestTasks.triggeredBy(new CronTrigger(expression, ZoneOffset.UTC));
	}

	/** Runs the simulation and returns the violations that it found. */
	List<String> run() {
		for (this.now = 1; this.now < END; this.now++) {
			this.store.tick();
			if (this.restarts && chance(0.003)) {
				this.instances.forEach(Instance::replace);
			}
			this.instances.forEach(Instance::tick);
			if (this.instances.stream().filter(Instance::isWorking).count() > 1) {
				this.violations.add("two valid executions at " + this.now);
			}
		}
		if (this.lastStart < END_OF_FAULTS) {
			this.violations.add("no execution since " + this.lastStart);
		}
		if (!this.chaotic && this.schedule.equals(EACH_MINUTE)) {
			checkEachTime();
		}
		return this.violations;
	}

	private void checkEachTime() {
		for (int time = PERIOD; time < END - PERIOD; time += PERIOD) {
			List<Integer> executions = this.starts.getOrDefault(time, List.of());
			if (!this.policy.hasRetries() && executions.size() > 1 && !this.forgotten.contains(time)) {
				this.violations.add(time + " ran at " + executions);
			}
			boolean superseded = this.starts.containsKey(time + PERIOD) || this.skipped.contains(time + PERIOD);
			int unavailableCount = this.unavailable.getOrDefault(time, Set.of()).size();
			boolean lost = executions.isEmpty() && unavailableCount == 0;
			if (this.policy.hasRetries() && this.policy.catchesUp()) {
				// Each failure costs time, and the next execution ends the retries.
				boolean unfinished = !this.succeeded.contains(time) && this.failures.getOrDefault(time, 0) < 2;
				boolean recoverable = (unavailableCount < 2 && this.maxDuration < 6)
						|| (unavailableCount < 3 && !superseded);
				lost = unfinished && recoverable;
			}
			if (lost && !this.restarts && !this.skipped.contains(time)) {
				this.violations.add(time + " did not succeed");
			}
		}
	}

	/** Returns whether to inject one of the faults of a chaotic simulation. */
	private boolean chaos() {
		return this.chaotic && chance(0.002);
	}

	private boolean chance(double probability) {
		return this.now < END_OF_FAULTS && this.random.nextDouble() < probability;
	}

	private int between(int first, int last) {
		return first + this.random.nextInt(last - first + 1);
	}

	private void log(String what) {
		this.log.add(this.now + " " + what);
	}

	/** The job's lock and history. */
	private final class Store {

		private long lastToken;

		private long holder;

		private int expiresAt;

		private JobHistory history = JobHistory.EMPTY;

		private JobHistory backup = this.history;

		private int clockAhead;

		private StoreEpoch epoch = new StoreEpoch("0", "0");

		private HistoryCoverage coverage = HistoryCoverage.parse(null);

		private HistoryCoverage backupCoverage = this.coverage;

		private int restartedAt = -PERIOD;

		private final TreeMap<Integer, Runnable> delayedCommands = new TreeMap<>();

		void tick() {
			int now = JobSimulation.this.now;
			if (now >= this.expiresAt) {
				this.holder = 0;
			}
			while (!this.delayedCommands.isEmpty() && this.delayedCommands.firstKey() <= now) {
				this.delayedCommands.pollFirstEntry().getValue().run();
			}
			if (JobSimulation.this.restarts) {
				snapshotOrRestart(now);
			}
			if (chaos()) {
				this.backup = this.history;
			}
			if (chaos()) {
				log("The store loses " + this.history.format());
				this.history = chance(0.5) ? JobHistory.EMPTY : this.backup;
			}
			if (chaos()) {
				this.clockAhead = chance(0.5) ? 0 : between(-1000, 1000);
				this.backup = this.history; // Backups never predate a clock change.
				JobSimulation.this.instances.forEach((instance) -> instance.seen.clear());
				log("The store's clock is ahead by " + this.clockAhead);
			}
		}

		/** A restart is most harmful just after an execution has started. */
		private void snapshotOrRestart(int now) {
			if (chance(0.01)) {
				this.backup = this.history;
				this.backupCoverage = this.coverage;
			}
			boolean justStarted = now - JobSimulation.this.lastStart < 10;
			if (now - this.restartedAt > 15 && chance(justStarted ? 0.03 : 0.002)) {
				log("The store restarts and loses " + this.history.format());
				this.restartedAt = now;
				this.epoch = new StoreEpoch(Integer.toString(now), Integer.toString(now));
				this.history = this.backup;
				this.coverage = this.backupCoverage;
				this.delayedCommands.clear();
				JobSimulation.this.instances.forEach(Instance::onRestart);
				Integer latest = JobSimulation.this.starts.floorKey(now + 1);
				if (latest != null && !isRestorable(latest)) {
					JobSimulation.this.forgotten.add(latest);
				}
			}
		}

		/** An instance that starts after the restart waits only briefly. */
		private boolean isRestorable(int time) {
			List<Instance> instances = JobSimulation.this.instances;
			return instances.stream().allMatch(Instance::hasReadStore) && instances.stream()
				.anyMatch((instance) -> instance.isResponsive() && instance.seen.contains(time));
		}

		/** Start times are unique, even after a clock correction. */
		Instant time() {
			int now = JobSimulation.this.now;
			return Instant.ofEpochSecond(now + this.clockAhead).plusMillis(now % 1000);
		}

		/** Returns the token, or 0 if the lock is held or the history has changed. */
		long acquire(JobHistory updated) {
			boolean stale = this.history.writerToken() > updated.writerToken();
			if (this.holder != 0 || (stale && JobSimulation.this.bug != Bug.CLAIMS_WITHOUT_COMPARING)) {
				return 0;
			}
			this.lastToken = Math.max(this.lastToken + 1, time().getEpochSecond() * 1000_000);
			this.holder = this.lastToken;
			this.expiresAt = JobSimulation.this.now + TTL;
			write(this.lastToken, updated);
			return this.lastToken;
		}

		/** After a clock correction, the token can be lower than the stored one. */
		private void write(long version, JobHistory updated) {
			List<ExecutionRecord> executions = updated.executions();
			this.history = new JobHistory(version, (JobSimulation.this.bug == Bug.DROPS_LATEST_EXECUTION)
					? executions.subList(1, executions.size()) : executions);
		}

		void writeIfLater(long version, JobHistory updated) {
			if (this.history.writerToken() <= version) {
				write(version, updated);
			}
		}

		void release(long token, @Nullable JobHistory updated) {
			if (updated != null) {
				writeIfLater(token, updated);
			}
			this.holder = (this.holder == token) ? 0 : this.holder;
		}

		boolean renew(long token) {
			this.expiresAt = (this.holder == token) ? JobSimulation.this.now + TTL : this.expiresAt;
			return this.holder == token;
		}

	}

	private final class Instance {

		private final int ahead;

		private String id;

		private int starts;

		private int downUntil;

		private int stalledUntil;

		private int disconnectedUntil;

		/** The time of the next check, unless the trigger fires first. */
		private int nextCheck;

		private Schedule schedule;

		/** The history to claim, once a read has found an execution due. */
		private @Nullable JobHistory claim;

		private @Nullable JobHistory cached;

		/** The scheduled times of the executions that this instance has seen. */
		private final Set<Integer> seen = new HashSet<>();

		/** The history of the execution that is running here, or null. */
		private @Nullable JobHistory started;

		private RestoreWindow window = new RestoreWindow();

		private boolean hasRead;

		/** When this instance reacts to the latest restart of the store. */
		private int restoreAt = -1;

		private int claimedAt;

		private int validUntil;

		private int end;

		private final Queue<Runnable> pendingReleases = new ArrayDeque<>();

		Instance(int ahead) {
			this.ahead = ahead;
			this.id = "i" + ahead;
			this.schedule = JobSimulation.this.schedule;
		}

		boolean isWorking() {
			return this.started != null && JobSimulation.this.now < this.validUntil;
		}

		boolean isResponsive() {
			return JobSimulation.this.now >= Math.max(this.downUntil,
					Math.max(this.stalledUntil, this.disconnectedUntil));
		}

		/** Returns whether the instance will have a full window after a restart. */
		boolean hasReadStore() {
			return this.hasRead || this.downUntil > JobSimulation.this.now + MAX_RESTORE_DELAY;
		}

		/** A claim in flight fails with its connection. */
		void onRestart() {
			this.claim = null;
			this.restoreAt = isResponsive() ? JobSimulation.this.now + between(0, MAX_RESTORE_DELAY) : -1;
		}

		/** Shuts the instance down or kills it, and starts another one later. */
		void replace() {
			int now = JobSimulation.this.now;
			if (now <= this.restoreAt) {
				return;
			}
			if (this.started != null && now >= this.disconnectedUntil && chance(0.5)) {
				end(this.started, State.INTERRUPTED);
				this.pendingReleases.forEach(Runnable::run);
			}
			this.id = "i" + this.ahead + "-" + ++this.starts;
			this.downUntil = now + between(5, 90);
			this.claim = null;
			this.cached = null;
			this.seen.clear();
			this.started = null;
			this.window = new RestoreWindow();
			this.hasRead = false;
			this.pendingReleases.clear();
			this.schedule = JobSimulation.this.chaotic ? SCHEDULES.get(between(0, 3)) : this.schedule;
			log("shutdown of " + this.id + " until " + this.downUntil + ", then " + this.schedule.description());
		}

		void tick() {
			int now = JobSimulation.this.now;
			if (chance(0.002)) {
				replace();
			}
			// An instance that is about to restore the store stays responsive.
			if (now > this.restoreAt && chance(0.002)) {
				this.stalledUntil = now + between(3, 40);
				log(this.id + " stalls until " + this.stalledUntil);
			}
			if (now > this.restoreAt && chance(0.003)) {
				this.disconnectedUntil = now + between(1, 40);
				log(this.id + " is disconnected until " + this.disconnectedUntil);
			}
			boolean online = now >= this.disconnectedUntil;
			boolean up = now >= this.downUntil && now >= this.stalledUntil;
			if (!up || !online) {
				for (int each = now - 25; each <= now + 25; each += 25) {
					JobSimulation.this.unavailable.computeIfAbsent(each / PERIOD * PERIOD, (added) -> new HashSet<>())
						.add(this);
				}
			}
			if (!up) {
				return;
			}
			if (now == this.restoreAt && JobSimulation.this.bug != Bug.DOES_NOT_RESTORE) {
				readAndRepair();
			}
			while (online && !this.pendingReleases.isEmpty() && !chance(0.3)) {
				this.pendingReleases.remove().run();
			}
			if (this.started != null) {
				work(this.started, online);
			}
			else if (now >= this.nextCheck || (now + this.ahead) % PERIOD == 0) {
				check(now, online);
			}
		}

		private JobHistory readAndRepair() {
			Store store = JobSimulation.this.store;
			this.window.onRead(store.epoch, store.time(), store.coverage);
			this.hasRead = true;
			JobHistory history = store.history.reconcile(store.holder, this.id, this.cached);
			this.cached = history;
			if (history.isAheadOf(store.history)) {
				JobHistory restored = history.toRestore(store.history);
				store.writeIfLater(restored.writerToken(), restored);
			}
			store.coverage = store.coverage.update(store.epoch, store.time(), List.of(this.schedule));
			return history;
		}

		/** Returns from when scheduled times count, as {@link StoredJobState} does. */
		private Instant since(int now) {
			Store store = JobSimulation.this.store;
			Instant start = store.time().minusSeconds(now - this.downUntil);
			FireTimes fireTimes = this.schedule.fireTimes();
			if (fireTimes == null) {
				return start;
			}
			if (JobSimulation.this.policy.catchesUp() || JobSimulation.this.bug == Bug.CATCHES_UP_WITHOUT_COVERAGE) {
				return store.time().minusSeconds(now);
			}
			Instant covered = store.coverage.since(store.epoch, store.time(), fireTimes);
			return covered.isBefore(start) ? covered : start;
		}

		/** Sends one command, which may be slow or lose its response. */
		private void check(int now, boolean online) {
			this.nextCheck = now + 1 + (chance(0.3) ? between(0, 4) : 0);
			JobHistory claim = this.claim;
			this.claim = null;
			if (!online) {
				return;
			}
			if (claim != null) {
				acquire(claim, now);
				return;
			}
			Store store = JobSimulation.this.store;
			JobHistory history = readAndRepair();
			// The worst case for safety: no instance waits for an outcome.
			history = history.map((execution) -> (execution.state() == State.UNKNOWN)
					? execution.with(State.FAILED, null, "") : execution);
			Instant time = store.time();
			history.executions().stream().limit(1).forEach(this::isNew);
			boolean manual = chaos();
			ExecutionPlan next = manual ? ExecutionPlanner.manual(history, time)
					: new ExecutionPlanner(this.schedule, JobSimulation.this.policy, JobPause.NONE).next(history,
							since(now), time);
			if (!history.isDue(next, time.plusSeconds(1))) {
				this.nextCheck = Math.max(this.nextCheck,
						now + (int) Math.min(5, Duration.between(time, next.dueAt()).toSeconds()));
				if (history.isRunning()) {
					skipAfter(time(history.executions().get(0)), now);
				}
			}
			else if (store.holder == 0 && !mustWait(time)) {
				this.claim = history.withStarted(next, time, this.id, "");
			}
		}

		private boolean mustWait(Instant time) {
			return JobSimulation.this.bug != Bug.IGNORES_RESTORE_WINDOW
					&& !this.window.delay(Duration.ofSeconds(PERIOD), time).isZero();
		}

		/** Manual executions and those from a wrong clock always count as new. */
		private boolean isNew(ExecutionRecord execution) {
			return execution.attempt() == 0
					|| execution.scheduledTime().isAfter(JobSimulation.this.store.time().plusSeconds(1))
					|| this.seen.add(time(execution));
		}

		/** Marks the scheduled times that pass during an execution as skipped. */
		private void skipAfter(int time, int now) {
			for (int skipped = time + PERIOD; skipped <= now; skipped += PERIOD) {
				JobSimulation.this.skipped.add(skipped);
			}
		}

		private static int time(ExecutionRecord execution) {
			return (int) execution.scheduledTime().getEpochSecond();
		}

		private void acquire(JobHistory claim, int now) {
			Store store = JobSimulation.this.store;
			// A delayed claim is not combined with lost writes, which would let it
			// succeed.
			if (!JobSimulation.this.chaotic && chance(0.05)) {
				store.delayedCommands.put(now + between(1, 8), () -> {
					long token = store.acquire(claim);
					store.delayedCommands.put(JobSimulation.this.now + between(1, 4), () -> store.release(token, null));
				});
				return;
			}
			long token = store.acquire(claim);
			ExecutionRecord execution = claim.executions().get(0);
			log(this.id + " claims " + time(execution) + ": " + token);
			if (token != 0 && chance(0.05)) {
				log("The response is lost");
				this.pendingReleases.add(() -> store.release(token, null));
			}
			else if (token != 0) {
				this.started = new JobHistory(token, claim.executions());
				this.cached = this.started;
				this.claimedAt = now;
				this.validUntil = now + TTL - 1;
				this.end = now + between(0, JobSimulation.this.maxDuration);
				if (this.schedule.period() != null && !JobSimulation.this.policy.hasRetries()
						&& !JobSimulation.this.chaotic && now - JobSimulation.this.lastStart < PERIOD / 4) {
					JobSimulation.this.violations.add("two executions in a period at " + now);
				}
				if (time(execution) < this.downUntil && JobSimulation.this.restarts) {
					onCatchUp(time(execution));
				}
				JobSimulation.this.lastStart = now;
				JobSimulation.this.starts.computeIfAbsent(time(execution), (added) -> new ArrayList<>()).add(now);
				// The instance may have seen a claim whose response was lost, and which
				// therefore never ran.
				boolean hasRun = JobSimulation.this.starts.get(time(execution)).size() > 1;
				if (!isNew(execution) && hasRun && !JobSimulation.this.policy.hasRetries()) {
					JobSimulation.this.violations.add(this.id + " reruns a time that it has seen: " + time(execution));
				}
			}
		}

		/** By default, a new instance must not repeat even a forgotten execution. */
		private void onCatchUp(int time) {
			JobSimulation.this.caughtUp++;
			JobPolicy policy = JobSimulation.this.policy;
			if (!policy.hasRetries() && !policy.catchesUp() && JobSimulation.this.starts.containsKey(time)) {
				JobSimulation.this.violations.add(this.id + " repeats a time before its start: " + time);
			}
		}

		private void work(JobHistory started, boolean online) {
			int now = JobSimulation.this.now;
			if (now < this.validUntil && online && JobSimulation.this.store.renew(started.writerToken())) {
				this.validUntil = now + TTL - 1;
			}
			boolean lost = now >= this.validUntil;
			if (chaos()) {
				end(started, State.CANCELLED);
			}
			else if (lost || now >= this.end) {
				end(started, (lost || (JobSimulation.this.policy.hasRetries() && chance(0.1))) ? State.FAILED
						: State.SUCCEEDED);
			}
		}

		private void end(JobHistory started, State state) {
			this.started = null;
			ExecutionRecord execution = started.executions().get(0);
			int now = JobSimulation.this.now;
			if (state == State.SUCCEEDED) {
				JobSimulation.this.succeeded.add(time(execution));
			}
			else {
				JobSimulation.this.failures.merge(time(execution), 1, Integer::sum);
			}
			if (state == State.SUCCEEDED || !JobSimulation.this.policy.catchesUp()) {
				skipAfter(time(execution), now);
			}
			JobHistory ended = started.withLatest(execution.with(state, Duration.ofSeconds(now - this.claimedAt), ""));
			this.cached = ended;
			log(this.id + " ends " + time(execution) + ": " + state);
			this.pendingReleases.add(() -> JobSimulation.this.store.release(started.writerToken(), ended));
		}

	}

}
