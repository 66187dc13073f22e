package io.dlock.soak;

import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

import io.dlock.DistributedLock;
import io.dlock.DistributedSemaphore;
import io.dlock.Lease;
import io.dlock.LockException;
import io.dlock.LockLostException;
import io.dlock.LockRegistry;
import io.dlock.LockStoreUnavailableException;
import io.dlock.Permit;
import io.dlock.history.HistoryEntry;
import io.dlock.internal.core.PermitLeases;
import io.dlock.testing.application.TestApplication;
import org.jspecify.annotations.Nullable;

/**
 * A worker that repeatedly acquires a random lock, permit or read lock with a random
 * method, holds it briefly, releases it, and records its observations.
 */
final class LockingThread implements Runnable {

	/** The key of a semaphore, whose users disagree about its limit. */
	static final String SEMAPHORE = "provider";

	/** The key of a read-write lock. */
	static final String READ_WRITE_LOCK = "catalog";

	private static final List<Target> EXCLUSIVE_TARGETS = List.of(Target.lock("plain"),
			Target.lock("with {braces} and spaces"), Target.lock("ключ:42"));

	/** Duplicate entries act as weights. The lock on the semaphore's key drains it. */
	private static final List<Target> SHARED_TARGETS = Stream
		.of(Collections.nCopies(7, new Target(SEMAPHORE, 2)), Collections.nCopies(2, new Target(SEMAPHORE, 3)),
				List.of(Target.lock(SEMAPHORE)), Collections.nCopies(8, new Target(READ_WRITE_LOCK, Target.READER)),
				Collections.nCopies(2, Target.lock(READ_WRITE_LOCK)))
		.flatMap(List::stream)
		.toList();

	static final List<String> KEYS = Stream.concat(EXCLUSIVE_TARGETS.stream(), SHARED_TARGETS.stream())
		.map(Target::key)
		.distinct()
		.toList();

	/** The number of workers per process for each list of targets. */
	private static final int THREADS = 4;

	private static final AtomicLong members = new AtomicLong();

	private static final ScheduledExecutorService interrupter = Executors.newSingleThreadScheduledExecutor();

	private static final List<Thread> threads = new ArrayList<>();

	private static volatile boolean stopping;

	private final TestApplication node;

	private final Random random;

	private final List<Target> targets;

	/**
	 * Identifies the current lease in the journal if it is shared, and is otherwise 0.
	 */
	private long member;

	/** When the current lease was last valid. */
	private long lastValidAt;

	private boolean invalid;

	private LockingThread(TestApplication node, Random random, List<Target> targets) {
		this.node = node;
		this.random = random;
		this.targets = targets;
	}

	/** Starts the workers of this process. */
	static boolean startAll(TestApplication node, long seed, boolean makesPayments) {
		for (int i = 0; i < 2 * THREADS; i++) {
			List<Target> targets = (i < THREADS) ? EXCLUSIVE_TARGETS : SHARED_TARGETS;
			threads.add(new Thread(new LockingThread(node, new Random(seed + i), targets), "worker-" + i));
		}
		Candidate candidate = new Candidate(node, new Random(seed - 1));
		node.context().addApplicationListener(candidate);
		threads.add(new Thread(() -> {
			while (!stopping) {
				candidate.competeOnce();
			}
		}, "candidate"));
		Checkout checkout = new Checkout(node, new Random(seed - 2));
		node.context().addApplicationListener(checkout);
		threads.add(new Thread(() -> {
			while (!stopping) {
				checkout.checkOutOnce();
			}
		}, "checkout"));
		if (makesPayments) {
			threads.add(new Thread(() -> {
				while (!stopping) {
					Payments.payOnce(node);
				}
			}, "payer"));
		}
		threads.forEach(Thread::start);
		return true;
	}

	/**
	 * Stops the workers of this process, which must finish within a few TTLs.
	 */
	static boolean stopAll(TestApplication node) throws InterruptedException {
		stopping = true;
		long end = System.nanoTime() + 4 * RandomFaults.TTL.plus(RandomFaults.SLACK).toNanos();
		for (Thread thread : threads) {
			thread.join(Math.max(1, TimeUnit.NANOSECONDS.toMillis(end - System.nanoTime())));
			if (thread.isAlive()) {
				node.journal()
					.accept(new HistoryEntry.Unexpected(node.name(), System.nanoTime(),
							thread.getName() + " did not finish: " + Arrays.toString(thread.getStackTrace())));
			}
		}
		return true;
	}

	/** Records the threads and heap usage of this process. */
	static boolean measure(TestApplication node) {
		long pausedAt = System.nanoTime();
		System.gc(); // This pauses the process, for up to a second on a busy machine.
		node.journal().accept(new HistoryEntry.Fault("FULL_GC", node.name(), pausedAt, System.nanoTime()));
		node.journal()
			.accept(new HistoryEntry.ResourceUse(node.name(), System.nanoTime(), busyThreads(),
					ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed()));
		return true;
	}

	/**
	 * Excludes idle event threads, because a burst of events starts any number of them
	 * and they only end after five seconds. A thread that hangs in a task is included.
	 */
	private static List<String> busyThreads() {
		return Thread.getAllStackTraces()
			.entrySet()
			.stream()
			.filter((thread) -> !thread.getKey().getName().startsWith("dlock-events") || !isIdle(thread.getValue()))
			.map((thread) -> thread.getKey().getName())
			.sorted()
			.toList();
	}

	private static boolean isIdle(StackTraceElement[] stack) {
		return Arrays.stream(stack).anyMatch((frame) -> frame.getMethodName().equals("getTask"));
	}

	@Override
	public void run() {
		try {
			while (!stopping) {
				acquireAndRelease();
				LockSupport.parkNanos(this.random.nextInt(10_000_000));
			}
		}
		catch (RuntimeException ex) {
			recordUnexpected(ex + " at " + ex.getStackTrace()[0]);
		}
	}

	private void acquireAndRelease() {
		Target target = this.targets.get(this.random.nextInt(this.targets.size()));
		String key = target.key();
		AcquireMethod method = AcquireMethod.values()[this.random.nextInt(AcquireMethod.values().length)];
		Duration timeout = Duration.ofMillis(this.random.nextInt((int) (2 * RandomFaults.TTL.toMillis())));
		Thread thread = Thread.currentThread();
		Future<?> interrupt = (this.random.nextInt(3) > 0) ? CompletableFuture.completedFuture(null)
				: interrupter.schedule(thread::interrupt, this.random.nextInt(100_000), TimeUnit.MICROSECONDS);
		long requestedAt = System.nanoTime();
		Held held = null;
		String detail = "";
		HistoryEntry.FailureReason reason = method.isTimed() ? HistoryEntry.FailureReason.TIMED_OUT
				: HistoryEntry.FailureReason.HELD;
		try {
			held = target.isSemaphore()
					? acquire(method, this.node.locks().obtainSemaphore(key, target.limit()), timeout)
					: acquire(method, target.obtain(this.node.locks()), timeout);
		}
		catch (InterruptedException ex) {
			reason = HistoryEntry.FailureReason.INTERRUPTED;
		}
		catch (CancellationException ex) {
			reason = HistoryEntry.FailureReason.CANCELLED;
		}
		catch (LockStoreUnavailableException ex) {
			reason = HistoryEntry.FailureReason.UNAVAILABLE;
			detail = String.valueOf(ex.getMessage());
		}
		catch (Exception ex) {
			recordUnexpected(ex + " at " + ex.getStackTrace()[0]);
		}
		long now = System.nanoTime();
		if (held != null) {
			this.member = (target.limit() > 0) ? members.incrementAndGet() : 0;
			write(new HistoryEntry.Obtained(this.node.name(), key, held.lease().fencingToken(), this.member,
					target.limit(), requestedAt, now));
			use(held);
		}
		else {
			// Even a shorter wait allows the store the full command timeout.
			long limit = (method.isTimed() || method.isTry())
					? Math.max(timeout.toNanos(), RandomFaults.COMMAND_TIMEOUT.toNanos()) : Long.MAX_VALUE;
			write(new HistoryEntry.FailedAttempt(this.node.name(), key, requestedAt, now, limit, reason, detail));
		}
		interrupt.cancel(false);
		Thread.interrupted();
	}

	private static @Nullable Held acquire(AcquireMethod method, DistributedLock lock, Duration timeout)
			throws Exception {
		return switch (method) {
			case LOCK -> {
				lock.lock();
				yield owned(lock);
			}
			case LOCK_TWICE -> {
				lock.lock();
				yield reenter(lock, owned(lock));
			}
			case LOCK_INTERRUPTIBLY -> {
				lock.lockInterruptibly();
				yield owned(lock);
			}
			case TRY_LOCK -> lock.tryLock() ? owned(lock) : null;
			case TIMED_TRY_LOCK -> lock.tryLock(timeout.toNanos(), TimeUnit.NANOSECONDS) ? owned(lock) : null;
			case ACQUIRE -> handle(lock.acquire());
			case TRY_ACQUIRE -> lock.tryAcquire().map(LockingThread::handle).orElse(null);
			case TIMED_TRY_ACQUIRE -> lock.tryAcquire(timeout).map(LockingThread::handle).orElse(null);
			case TIMED_ACQUIRE_ASYNC -> handle(await(lock.acquireAsync(), timeout));
		};
	}

	private static @Nullable Held acquire(AcquireMethod method, DistributedSemaphore semaphore, Duration timeout)
			throws Exception {
		Permit permit = switch (method) {
			case LOCK, LOCK_TWICE, LOCK_INTERRUPTIBLY, ACQUIRE -> semaphore.acquire();
			case TRY_LOCK, TRY_ACQUIRE -> semaphore.tryAcquire().orElse(null);
			case TIMED_TRY_LOCK, TIMED_TRY_ACQUIRE -> semaphore.tryAcquire(timeout).orElse(null);
			case TIMED_ACQUIRE_ASYNC -> await(semaphore.acquireAsync(), timeout);
		};
		return (permit != null) ? new Held(PermitLeases.of(permit), permit::close) : null;
	}

	private static Held owned(DistributedLock lock) {
		return new Held(lock.currentLease(), lock::unlock);
	}

	private static Held handle(Lease lease) {
		return new Held(lease, lease::close);
	}

	private static Held reenter(DistributedLock lock, Held first) {
		try {
			if (!lock.tryLock() || lock.currentLease().fencingToken() != first.lease().fencingToken()) {
				throw new IllegalStateException("Not the same lease after re-entry: " + first.lease());
			}
		}
		catch (LockLostException ex) {
			return first;
		}
		return new Held(first.lease(), () -> {
			try {
				lock.unlock();
			}
			finally {
				lock.unlock();
			}
		});
	}

	private static <T> T await(CompletableFuture<T> future, Duration timeout) throws Exception {
		try {
			return future.get(timeout.toNanos(), TimeUnit.NANOSECONDS);
		}
		catch (ExecutionException ex) {
			throw (ex.getCause() instanceof LockException expected) ? expected : ex;
		}
		catch (TimeoutException | InterruptedException ex) {
			future.cancel(true);
			return await(future, timeout); // The lease may have arrived just before.
		}
	}

	/** Holds the lease for a random time, and keeps checking its validity. */
	private void use(Held held) {
		this.lastValidAt = HistoryEntry.NEVER;
		this.invalid = false;
		int percentile = this.random.nextInt(100);
		// Shared leases must last longer to overlap and reach their limit.
		int briefPercent = (this.member != 0) ? 20 : 85;
		int maxMillis = (percentile < briefPercent) ? 4
				: (percentile < 98) ? 40 : (int) (2 * RandomFaults.TTL.toMillis());
		long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(this.random.nextInt(maxMillis));
		while (System.nanoTime() - end < 0 && isValid(held.lease())) {
			Thread.interrupted(); // A late interrupt must not cause a busy loop.
			LockSupport.parkNanos(500_000);
		}
		release(held);
	}

	private boolean isValid(Lease lease) {
		long now = System.nanoTime();
		boolean valid = lease.isValid();
		if (!valid) {
			this.invalid = true;
		}
		else if (this.invalid) {
			recordUnexpected(lease + " is valid again");
		}
		else {
			this.lastValidAt = now;
		}
		return valid;
	}

	private void release(Held held) {
		Lease lease = held.lease();
		AtomicBoolean lost = new AtomicBoolean();
		boolean thrown = false;
		try {
			held.release().run();
		}
		catch (LockLostException ex) {
			thrown = true;
		}
		long endedAt = System.nanoTime();
		this.invalid = true;
		isValid(lease);
		lease.onLost((cause) -> lost.set(true));
		if (thrown && !lost.get()) {
			recordUnexpected("unlock() reports a loss, but onLost() does not: " + lease);
		}
		write(new HistoryEntry.Ended(this.node.name(), lease.key(), lease.fencingToken(), this.member, this.lastValidAt,
				endedAt, lost.get()));
	}

	private void recordUnexpected(String description) {
		write(new HistoryEntry.Unexpected(this.node.name(), System.nanoTime(), description));
	}

	private void write(HistoryEntry entry) {
		this.node.journal().accept(entry);
	}

	private enum AcquireMethod {

		LOCK, LOCK_TWICE, LOCK_INTERRUPTIBLY, TRY_LOCK, TIMED_TRY_LOCK, ACQUIRE, TRY_ACQUIRE, TIMED_TRY_ACQUIRE,
		TIMED_ACQUIRE_ASYNC;

		boolean isTimed() {
			return name().startsWith("TIMED");
		}

		boolean isTry() {
			return name().startsWith("TRY");
		}

	}

	/**
	 * What a worker can acquire.
	 *
	 * @param limit 0 for an exclusive lock, the number of permits, or {@link #READER}
	 */
	private record Target(String key, int limit) {

		static final int READER = Integer.MAX_VALUE;

		static Target lock(String key) {
			return new Target(key, 0);
		}

		boolean isSemaphore() {
			return this.limit != 0 && this.limit != READER;
		}

		DistributedLock obtain(LockRegistry locks) {
			return (this.limit == READER) ? locks.obtainReadWriteLock(this.key).readLock() : locks.obtain(this.key);
		}

	}

	private record Held(Lease lease, Runnable release) {
	}

}
