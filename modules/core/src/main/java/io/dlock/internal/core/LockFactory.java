package io.dlock.internal.core;

import java.time.Duration;
import java.util.Collections;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

import io.dlock.DistributedLock;
import io.dlock.LockKind;
import io.dlock.LockOptions;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.LockStore.Metadata;
import io.dlock.internal.store.StoredText;
import org.jspecify.annotations.Nullable;

/**
 * Turns the arguments of a caller into a lock or semaphore. This class is thread-safe.
 */
final class LockFactory {

	private final SessionLifecycle sessions;

	private final ThreadLeases threadLeases;

	private final RegistrySettings settings;

	private final Set<String> permitMethods = ConcurrentHashMap.newKeySet();

	LockFactory(SessionLifecycle sessions, ThreadLeases threadLeases, RegistrySettings settings) {
		this.sessions = sessions;
		this.threadLeases = threadLeases;
		this.settings = settings;
	}

	DefaultSemaphore semaphore(String key, int permits, LockOptions options, @Nullable String name) {
		validateKey(key);
		if (permits < 1) {
			throw new IllegalArgumentException(
					"permits (%s) of semaphore '%s' must be at least 1".formatted(permits, key));
		}
		if (name != null) {
			this.permitMethods.add(name);
		}
		LeaseDefinition definition = new LeaseDefinition(key, LockKind.SEMAPHORE, permits, ttlOf(options),
				options.withUntilCommit(false), Duration.ZERO, null, name);
		return new DefaultSemaphore(definition, () -> this.sessions.locks(key), this.threadLeases,
				this.settings.waitTimeout());
	}

	DistributedLock lock(String key, LockKind kind, LockOptions options, Duration minHold,
			@Nullable Metadata metadata) {
		validateKey(key);
		int limit = (kind == LockKind.READ_LOCK) ? Integer.MAX_VALUE : LockStore.EXCLUSIVE;
		return lock(new LeaseDefinition(key, kind, limit, ttlOf(options), options, minHold, metadata, null));
	}

	DistributedLock lockForFixedTerm(String key, Duration term, Duration minHold) {
		return lock(LeaseDefinition.forFixedTerm(validateKey(key), term, minHold));
	}

	private DistributedLock lock(LeaseDefinition definition) {
		return new DefaultDistributedLock(definition, () -> this.sessions.locks(definition.key()), this.threadLeases,
				this.settings.waitTimeout(), ActiveLocks::enqueue);
	}

	Set<String> permitMethods() {
		return Collections.unmodifiableSet(this.permitMethods);
	}

	private Duration ttlOf(LockOptions options) {
		Duration ttl = Objects.requireNonNull(options, "options").ttl();
		return (ttl != null) ? ttl : this.settings.ttl();
	}

	static String validateKey(String key) {
		if (!StoredText.isValidKey(Objects.requireNonNull(key, "key"))) {
			throw new IllegalArgumentException(
					"Invalid lock key '" + StoredText.sanitize(key) + "': a key must not be empty or"
							+ " start with '}', and must have at most 500 characters, without control characters");
		}
		return key;
	}

}
