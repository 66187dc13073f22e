package io.dlock.faults;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;

import io.dlock.DistributedLock;
import io.dlock.DistributedReadWriteLock;
import io.dlock.Lease;
import io.dlock.LockOptions;
import io.dlock.LockRegistry;
import io.dlock.LockStoreUnavailableException;
import io.dlock.annotation.MisfirePolicy;
import io.dlock.annotation.SingletonJob;
import io.dlock.context.CurrentJob;
import io.dlock.internal.core.PermitLeases;
import io.dlock.testing.Timing;
import io.dlock.testing.application.TestApplication;

import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

import static org.awaitility.Awaitility.await;

/**
 * Instances that compete for locks during a failover, and record each violated guarantee.
 * Every instance holds one lock permanently, tries a new key every 20 ms and holds the
 * last hundred of them, waits for a contended lock, and runs a very short job every
 * second. In addition, all instances compete for a new long lock five times a second,
 * which is held for longer than the TTL, and for a semaphore and a read-write lock.
 */
final class FailoverLoad implements AutoCloseable {

	private static final long KEY_INTERVAL_MILLIS = 20;

	private static final int RECENT_LOCKS = 100;

	private static final long LONG_KEY_INTERVAL_MILLIS = 200;

	private static final int PERMITS = 3;

	final Queue<String> violations = new ConcurrentLinkedQueue<>();

	private final LongAdder grants = new LongAdder();

	private final LongAdder unavailable = new LongAdder();

	private final AtomicLong lastGrantAt = new AtomicLong(System.nanoTime());

	private final AtomicLong longestPauseNanos = new AtomicLong();

	final Map<Instant, Boolean> executions = new ConcurrentHashMap<>();

	private final Map<String, Lease> holders = new ConcurrentHashMap<>();

	/**
	 * The current leases of the semaphore and the read-write lock, with their weights.
	 */
	private final Map<Lease, Integer> weights = new ConcurrentHashMap<>();

	private final List<Instance> instances = new ArrayList<>();

	private final List<String> properties;

	private final Duration longHold;

	FailoverLoad(List<String> properties, Duration ttl) {
		this.properties = new ArrayList<>(properties);
		this.properties.add("dlock.ttl=" + ttl.toMillis() + "ms");
		this.longHold = ttl.plusSeconds(1);
	}

	/** Returns the longest time without any grant since the previous call. */
	long takeLongestPauseMillis() {
		return TimeUnit.NANOSECONDS.toMillis(this.longestPauseNanos.getAndSet(0));
	}

	/**
	 * Waits until the long locks that are held now have been held for their full time.
	 */
	void awaitLongLocks() {
		long now = System.nanoTime();
		await().until(() -> this.instances.stream()
			.flatMap((instance) -> instance.longLocks.stream())
			.allMatch((lock) -> lock.acquiredAt() - now > 0));
	}

	Instance start() {
		ConfigurableApplicationContext context = TestApplication.builder(TestApplication.Application.class, Job.class)
			.initializers(
					(starting) -> starting.getBeanFactory().registerSingleton("executions", (Runnable) this::executed))
			.run(this.properties.stream().map((property) -> "--" + property).toArray(String[]::new));
		Instance instance = new Instance(context);
		this.instances.add(instance);
		return instance;
	}

	private void executed() {
		if (this.executions.put(CurrentJob.scheduledTime(), true) != null) {
			this.violations.add("ran twice: " + CurrentJob.scheduledTime());
		}
	}

	private Lease acquired(Lease lease) {
		this.grants.increment();
		long now = System.nanoTime();
		this.longestPauseNanos.accumulateAndGet(now - this.lastGrantAt.getAndSet(now), Math::max);
		Lease other = this.holders.put(lease.key(), lease);
		if (other != null && other.isValid()) {
			this.violations.add("granted twice: " + lease.key());
		}
		return lease;
	}

	private void release(Lease lease) {
		this.holders.remove(lease.key(), lease);
		if (lease.isValid()) {
			lease.close();
		}
		else {
			this.violations.add("lost: " + lease.key());
		}
	}

	@Override
	public void close() {
		this.instances.forEach(Instance::close);
	}

	@Override
	public String toString() {
		return "%s grants, %d executions, %s unavailable, %d violations".formatted(this.grants, this.executions.size(),
				this.unavailable, this.violations.size());
	}

	final class Instance implements AutoCloseable {

		private final ConfigurableApplicationContext context;

		private final LockRegistry locks;

		private final List<Thread> threads = new ArrayList<>();

		private final Deque<Lease> recent = new ArrayDeque<>();

		private final Queue<LongLock> longLocks = new ConcurrentLinkedQueue<>();

		private volatile boolean stopped;

		private volatile Lease permanent;

		private Instance(ConfigurableApplicationContext context) {
			this.context = context;
			this.locks = context.getBean(LockRegistry.class);
			runInLoop(this::tryCurrentKey);
			runInLoop(this::tryLongKey);
			runInLoop(this::contend);
			for (int i = 0; i < PERMITS; i++) {
				runInLoop(() -> share(PermitLeases.asLock(this.locks, "semaphore", PERMITS, LockOptions.defaults()), 1,
						PERMITS));
				runInLoop(this::readOrWrite);
			}
		}

		boolean isWorking() {
			return this.permanent != null;
		}

		private void tryCurrentKey() throws InterruptedException {
			if (this.permanent == null) {
				this.permanent = acquired(this.locks.obtain("held:" + this.locks.instanceId()).acquire());
			}
			long current = System.nanoTime() / 1_000_000 / KEY_INTERVAL_MILLIS;
			// Older keys as well, which the former master may have granted.
			for (long key : new long[] { current, current - 25, current - 75 }) {
				String name = Long.toString(key);
				if (this.recent.stream().noneMatch((lease) -> lease.key().equals(name))) {
					this.locks.obtain(name).tryAcquire().map(FailoverLoad.this::acquired).ifPresent(this.recent::add);
				}
			}
			while (this.recent.size() > RECENT_LOCKS) {
				release(this.recent.remove());
			}
			Timing.sleep(Duration.ofMillis(KEY_INTERVAL_MILLIS));
		}

		private void tryLongKey() throws InterruptedException {
			while (!this.longLocks.isEmpty() && System.nanoTime()
					- this.longLocks.element().acquiredAt() > FailoverLoad.this.longHold.toNanos()) {
				release(this.longLocks.remove().lease());
			}
			long current = System.nanoTime() / 1_000_000 / LONG_KEY_INTERVAL_MILLIS;
			// Keys of up to ten seconds ago as well, which span the pause of a failover.
			for (long key : new long[] { current, current - ThreadLocalRandom.current().nextInt(50) }) {
				String name = "long:" + key;
				if (this.longLocks.stream().noneMatch((lock) -> lock.lease().key().equals(name))) {
					this.locks.obtain(name)
						.tryAcquire()
						.ifPresent((lease) -> this.longLocks.add(new LongLock(acquired(lease), System.nanoTime())));
				}
			}
			Timing.sleep(Duration.ofMillis(KEY_INTERVAL_MILLIS));
		}

		private void contend() throws InterruptedException {
			Lease lease = acquired(this.locks.obtain("contended").acquire());
			Timing.sleep(Duration.ofMillis(KEY_INTERVAL_MILLIS));
			release(lease);
		}

		private void readOrWrite() throws InterruptedException {
			DistributedReadWriteLock lock = this.locks.obtainReadWriteLock("read-write");
			boolean writes = ThreadLocalRandom.current().nextInt(10) == 0;
			share(writes ? lock.writeLock() : lock.readLock(), writes ? 1000 : 1, 1000);
		}

		/** Holds a lock, whose valid leases must not weigh more than the capacity. */
		private void share(DistributedLock lock, int weight, int capacity) throws InterruptedException {
			Map<Lease, Integer> weights = FailoverLoad.this.weights;
			Lease lease = lock.acquire();
			synchronized (weights) {
				weights.put(lease, weight);
				int total = weights.entrySet()
					.stream()
					.filter((held) -> held.getKey().key().equals(lock.key()) && held.getKey().isValid())
					.mapToInt(Map.Entry::getValue)
					.sum();
				if (total > capacity) {
					FailoverLoad.this.violations.add("too many holders: " + lock.key());
				}
			}
			Timing.sleep(Duration.ofMillis(ThreadLocalRandom.current().nextInt(200)));
			weights.remove(lease);
			release(lease);
		}

		private void runInLoop(Step step) {
			Thread thread = new Thread(() -> {
				while (!this.stopped) {
					try {
						step.run();
					}
					catch (LockStoreUnavailableException ex) {
						FailoverLoad.this.unavailable.increment();
					}
					catch (InterruptedException | RuntimeException ex) {
						FailoverLoad.this.violations.add("failed: " + ex);
					}
				}
			});
			this.threads.add(thread);
			thread.start();
		}

		@Override
		public void close() {
			if (this.stopped) {
				return;
			}
			this.stopped = true;
			await().until(() -> this.threads.stream().noneMatch(Thread::isAlive));
			this.recent.forEach(FailoverLoad.this::release);
			this.longLocks.forEach((lock) -> release(lock.lease()));
			this.longLocks.clear();
			if (this.permanent != null) {
				release(this.permanent);
			}
			this.context.close();
		}

	}

	private record LongLock(Lease lease, long acquiredAt) {
	}

	private interface Step {

		void run() throws InterruptedException;

	}

	/** With RUN_ONCE, a starting instance catches up on executions that it cannot see. */
	@EnableScheduling
	static class Job {

		private final Runnable executions;

		Job(@Qualifier("executions") Runnable executions) {
			this.executions = executions;
		}

		@SingletonJob(key = "job", misfire = MisfirePolicy.RUN_ONCE, maxRetries = 1)
		@Scheduled(cron = "* * * * * *")
		void run() {
			this.executions.run();
		}

	}

}
