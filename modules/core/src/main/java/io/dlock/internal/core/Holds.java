package io.dlock.internal.core;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Stream;

import io.dlock.LockKind;
import org.jspecify.annotations.Nullable;

/**
 * Records each time that one thread has entered a lease, until it exits again. An
 * instance is confined to that thread.
 */
final class Holds {

	/** The holds of each key, oldest first. No list is empty. */
	private final Map<String, List<Hold>> byKey = new LinkedHashMap<>();

	/** The holds of {@code lock()} calls, by their lock number. */
	private final NavigableMap<Long, Hold> locked = new TreeMap<>();

	/**
	 * The holds that have outlasted a scope, oldest first. They are not in the maps.
	 */
	private final Deque<Hold> detached = new ArrayDeque<>(0);

	/** The thread's latest request, if it has failed and no unlock has followed. */
	private @Nullable FailedRequest failedRequest;

	private long lockCount;

	private int keysUntilPurge;

	@Nullable FailedRequest replaceFailedRequest(@Nullable FailedRequest next) {
		FailedRequest previous = this.failedRequest;
		this.failedRequest = next;
		return previous;
	}

	long lockCount() {
		return this.lockCount;
	}

	boolean isEmpty() {
		return this.byKey.isEmpty();
	}

	/** Detaches the holds that a unit of work has not unlocked. */
	void detach(Object unitOfWork) {
		this.detached.addAll(removeAll(this.locked.values(), (hold) -> unitOfWork.equals(hold.unitOfWork())));
	}

	/** Returns a live view of the detached holds. */
	Deque<Hold> detached() {
		return this.detached;
	}

	/** Returns the holds of each key, oldest first. */
	Stream<List<Hold>> byKey() {
		return this.byKey.values().stream();
	}

	Stream<Hold> all() {
		return byKey().flatMap(List::stream);
	}

	List<Hold> of(String key) {
		return this.byKey.getOrDefault(key, List.of());
	}

	/** Returns the lease of the latest hold, unless it has been released. */
	@Nullable LeaseState findLease(String key) {
		List<Hold> holds = of(key);
		LeaseState latest = holds.isEmpty() ? null : holds.getLast().lease();
		return (latest != null && !latest.isReleased()) ? latest : null;
	}

	@Nullable Hold findLocked(String key, LockKind mode) {
		for (Hold hold : of(key).reversed()) {
			if (hold.lockedAs() == mode) {
				return hold;
			}
		}
		return this.detached.stream()
			.filter((hold) -> hold.lockedAs() == mode && hold.handle().key().equals(key))
			.findFirst()
			.orElse(null);
	}

	Hold add(LeaseHandle handle, @Nullable LockKind lockedAs, @Nullable Object unitOfWork) {
		if (!this.byKey.isEmpty() && findLease(handle.key()) == null) {
			purgeReleased(handle.key());
		}
		if (lockedAs != null) {
			this.lockCount++;
		}
		return attach(new Hold(handle, lockedAs, this.lockCount, unitOfWork));
	}

	Hold attach(Hold hold) {
		this.byKey.computeIfAbsent(hold.handle().key(), (key) -> new ArrayList<>(2)).add(hold);
		if (hold.lockedAs() != null) {
			this.locked.put(hold.lockNumber(), hold);
		}
		return hold;
	}

	/**
	 * A shutdown, or closing {@code currentLease()}, releases a lease without ending its
	 * holds. The holds of other keys are purged only occasionally. For example, if a
	 * purge inspects 1,000 holds, the next one runs after 1,000 new keys.
	 */
	private void purgeReleased(String key) {
		List<Hold> candidates = of(key);
		if (--this.keysUntilPurge <= 0) {
			candidates = all().toList();
		}
		int kept = candidates.size() - removeAll(candidates, (hold) -> hold.lease().isReleased()).size();
		this.keysUntilPurge = Math.max(this.keysUntilPurge, kept);
	}

	/**
	 * Discards the holds on lost leases that a callback has left behind. They would fail
	 * every later acquisition and commit of a pooled thread.
	 */
	void discardLostSince(long lockNumber) {
		if (this.lockCount > lockNumber) {
			removeAll(this.locked.tailMap(lockNumber, false).values(), (hold) -> hold.lease().lossException() != null)
				.forEach((hold) -> hold.handle().discard());
		}
	}

	void remove(Hold hold) {
		if (hold.lockedAs() != null) {
			this.locked.remove(hold.lockNumber());
			this.detached.remove(hold);
		}
		List<Hold> holds = of(hold.handle().key());
		int index = holds.lastIndexOf(hold);
		if (index >= 0) {
			holds.remove(index);
		}
		if (holds.isEmpty()) {
			this.byKey.remove(hold.handle().key());
		}
	}

	/** Removes and returns the matching holds. */
	private List<Hold> removeAll(Collection<Hold> candidates, Predicate<Hold> filter) {
		List<Hold> matching = candidates.stream().filter(filter).toList();
		matching.forEach(this::remove);
		return matching;
	}

	/**
	 * One hold of a thread on a lease.
	 *
	 * @param lockedAs the mode of the {@code lock()} call, or {@code null} for a callback
	 * @param lockNumber the number of {@code lock()} calls that the thread had made by
	 * then
	 * @param unitOfWork the unit of work that called {@code lock()}, if known
	 */
	record Hold(LeaseHandle handle, @Nullable LockKind lockedAs, long lockNumber, @Nullable Object unitOfWork) {

		LeaseState lease() {
			return this.handle.lease();
		}

		boolean isSucceededBy(Hold other) {
			return other.lockedAs != null && other.lockNumber > this.lockNumber && other.lease() == lease();
		}

	}

	record FailedRequest(String key, RuntimeException exception) {
	}

}
