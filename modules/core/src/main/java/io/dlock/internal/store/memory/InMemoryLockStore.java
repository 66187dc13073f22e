package io.dlock.internal.store.memory;

import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiFunction;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

import io.dlock.internal.store.AcquireResult;
import io.dlock.internal.store.CommandNotSentException;
import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.RenewResult;
import io.dlock.internal.store.StoreListener;
import io.dlock.internal.store.StoredLock;
import org.jspecify.annotations.Nullable;

/**
 * A {@link LockStore} for development and tests that keeps its locks in the memory of
 * this process. Commands complete synchronously on the calling thread.
 */
public class InMemoryLockStore implements LockStore {

	private final Storage storage;

	/** The instance's listener, or {@code null} while the store is not started. */
	private volatile @Nullable StoreListener listener;

	/**
	 * Creates a store with a new, empty set of locks.
	 * @param nanoClock a monotonic clock, such as {@link System#nanoTime}
	 */
	public InMemoryLockStore(LongSupplier nanoClock) {
		this(nanoClock, Instant.now());
	}

	/**
	 * Creates a store that is independent of the wall clock.
	 * @param nanoClock a monotonic clock
	 * @param startTime the store's initial time, from which fencing tokens are derived
	 */
	public InMemoryLockStore(LongSupplier nanoClock, Instant startTime) {
		this(new Storage(nanoClock, startTime));
	}

	private InMemoryLockStore(Storage storage) {
		this.storage = storage;
	}

	/** Returns a store for another instance that competes for the same locks. */
	public InMemoryLockStore forAnotherInstance() {
		return new InMemoryLockStore(this.storage);
	}

	/** Deletes all locks, like a restart of Redis without persistence. */
	public void clear() {
		this.storage.clear();
	}

	/** Returns the time of the store's clock, even if the store is stopped. */
	public Instant now() {
		return this.storage.now();
	}

	@Override
	public void start(String instanceId, StoreListener listener) {
		this.storage.listeners.put(instanceId, listener);
		this.listener = listener;
		listener.connected();
	}

	@Override
	public void stop() {
		this.storage.listeners.values().remove(this.listener);
		this.listener = null;
	}

	protected @Nullable StoreListener listener() {
		return this.listener;
	}

	@Override
	public CompletionStage<AcquireResult> acquire(AcquireRequest request) {
		return apply(request.id().key(), (lock, now) -> lock.acquire(request, now));
	}

	@Override
	public CompletionStage<Void> release(ReleaseRequest request) {
		return apply(request.id().key(), (lock, now) -> {
			lock.release(request, now);
			return null;
		});
	}

	@Override
	public CompletionStage<RenewResult> renew(RenewRequest request) {
		return apply(request.id().key(), (lock, now) -> lock.renew(request, now));
	}

	@Override
	public CompletionStage<Boolean> revoke(GrantId grant, @Nullable Metadata metadata) {
		return apply(grant.key(), (lock, now) -> lock.revoke(grant, metadata, now));
	}

	@Override
	public CompletionStage<LockStatus> describe(String key) {
		return apply(key, StoredLock::describe);
	}

	@Override
	public CompletionStage<LockListing> listLocks(int limit) {
		return execute(() -> {
			List<LockStatus> held = this.storage.describeAll()
				.stream()
				.filter((lock) -> lock.holder() != null)
				.toList();
			return new LockListing(held.stream().limit(limit).toList(), held.size() <= limit);
		});
	}

	@Override
	public String description() {
		return "the memory of this process";
	}

	private <T> CompletionStage<T> apply(String key, BiFunction<StoredLock, Instant, T> command) {
		return execute(() -> this.storage.apply(key, command));
	}

	/** Executes every command, so that subclasses can simulate failures in one place. */
	protected <T> CompletionStage<T> execute(Supplier<T> command) {
		if (this.listener == null) {
			return CompletableFuture
				.failedFuture(new CommandNotSentException("The lock store is not started", null, false));
		}
		return CompletableFuture.completedFuture(command.get());
	}

	/**
	 * The state that the stores of all competing instances share.
	 */
	private static final class Storage {

		/** The listeners of the started stores, by instance ID. */
		final Map<String, StoreListener> listeners = new ConcurrentHashMap<>();

		/** Guarded by {@code this}. */
		private final Map<String, StoredLock> locks = new HashMap<>();

		private final LongSupplier nanoClock;

		private final long originNanos;

		/** Guarded by {@code this}. */
		private Instant origin;

		/** Guarded by {@code this}. */
		private Instant nextCleanup = Instant.MIN;

		Storage(LongSupplier nanoClock, Instant origin) {
			this.origin = origin;
			this.nanoClock = nanoClock;
			this.originNanos = nanoClock.getAsLong();
		}

		synchronized Instant now() {
			return this.origin.plusNanos(this.nanoClock.getAsLong() - this.originNanos);
		}

		synchronized void clear() {
			this.locks.clear();
			// A real restart takes time, and tokens rely on that to keep increasing.
			this.origin = this.origin.plusMillis(1);
		}

		/** Applies a command atomically, and then notifies outside the monitor. */
		<T> T apply(String key, BiFunction<StoredLock, Instant, T> command) {
			T result;
			List<GrantId> notifications;
			synchronized (this) {
				Instant now = now();
				StoredLock lock = this.locks.computeIfAbsent(key, (absent) -> new StoredLock());
				result = command.apply(lock, now);
				notifications = lock.drainNotifications();
				removeObsoleteLocks(now);
			}
			for (GrantId id : notifications) {
				StoreListener listener = this.listeners.get(id.instanceId());
				if (listener != null) {
					listener.changed(id);
				}
			}
			return result;
		}

		/** Scans all locks, and therefore runs at most once per second. */
		private void removeObsoleteLocks(Instant now) {
			if (!now.isBefore(this.nextCleanup)) {
				this.locks.values().removeIf((lock) -> lock.isObsolete(now));
				this.nextCleanup = now.plusSeconds(1);
			}
		}

		synchronized List<LockStatus> describeAll() {
			Instant now = now();
			return this.locks.values().stream().map((lock) -> lock.describe(now)).toList();
		}

	}

}
