package io.dlock.internal.actuate;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;
import java.util.stream.Stream;

import io.dlock.LockException;
import io.dlock.LockHolder;
import io.dlock.internal.actuate.DashboardDescriptor.CurrentLocksDescriptor;
import io.dlock.internal.actuate.DlockEndpoint.LocksDescriptor;
import io.dlock.internal.actuate.InstanceDescriptor.AwaitedLockDescriptor;
import io.dlock.internal.actuate.InstanceDescriptor.HeldLockDescriptor;
import io.dlock.internal.actuate.LockScanCache.Scan;
import io.dlock.internal.core.InternalRegistry;
import io.dlock.internal.store.Blocking;
import io.dlock.internal.store.CorruptLockDataException;
import io.dlock.internal.store.LockStore.LockListing;
import io.dlock.internal.store.LockStore.LockStatus;
import io.dlock.internal.store.StoredText;
import org.jspecify.annotations.Nullable;

import org.springframework.core.NestedExceptionUtils;

/**
 * Reads the locks that the dashboard shows. A scan only supplies keys: every refresh
 * reads each lock again, at a cost that depends on the number of rows rather than on the
 * size of the store. This class is thread-safe.
 */
final class DashboardLockReader {

	/** Read if there is no other key, so that every refresh detects an outage. */
	private static final String PROBE_KEY = "dlock-dashboard";

	private static final Comparator<LockDescriptor> MOST_CONTENDED_THEN_OLDEST = Comparator
		.comparingInt((LockDescriptor lock) -> -lock.waiters().size())
		.thenComparing(LockDescriptor::acquiredAt, Comparator.nullsFirst(Comparator.naturalOrder()));

	private final Supplier<InternalRegistry> registry;

	private final LockScanCache scans;

	DashboardLockReader(Supplier<InternalRegistry> registry, int scanLimit) {
		this.registry = registry;
		this.scans = new LockScanCache(() -> registry.get().listLocks(scanLimit), System::nanoTime);
	}

	/**
	 * Reads the locks for one refresh.
	 * @param instance supplies the keys that this instance holds or awaits
	 * @param requiredKeys the keys to which other sections of the dashboard refer
	 * @param search a key, or part of a key or holder
	 * @param limit the number of rows that the dashboard shows
	 */
	CurrentLocksDescriptor read(InstanceDescriptor instance, Collection<String> requiredKeys, String search,
			int limit) {
		if (!instance.store().available()) {
			return CurrentLocksDescriptor.failed(String.valueOf(instance.store().unavailableReason()));
		}
		try {
			Scan scan = this.scans.get();
			List<String> scanned = findMatchingKeys(scan.listing(), search);
			Set<String> keys = new LinkedHashSet<>(requiredKeys);
			keys.add(search);
			keys.add(search.strip());
			scanned.stream().limit(limit).forEach(keys::add);
			instance.awaitedLocks().stream().limit(limit).map(AwaitedLockDescriptor::key).forEach(keys::add);
			List<String> held = findMatchingKeys(instance, search);
			held.stream().limit(limit).forEach(keys::add);
			boolean complete = scan.listing().complete() && keys.containsAll(scanned) && keys.containsAll(held);
			Duration scanAge = this.scans.ageOf(scan);
			return new CurrentLocksDescriptor(describe(keys, scan.listing()), !complete, scanAge, null);
		}
		catch (LockException | CompletionException ex) {
			Throwable failure = (ex instanceof CompletionException && ex.getCause() != null) ? ex.getCause() : ex;
			return CurrentLocksDescriptor.failed(String.valueOf(failure.getMessage()));
		}
	}

	private static List<String> findMatchingKeys(LockListing listing, String search) {
		return LocksDescriptor.of(listing)
			.locks()
			.stream()
			.filter((lock) -> matches(search, lock.key(), lock.instanceId()) || (lock.sharedHolders() != null
					&& matches(search, lock.sharedHolders().keySet().toArray(String[]::new))))
			.sorted(MOST_CONTENDED_THEN_OLDEST)
			.map(LockDescriptor::key)
			.toList();
	}

	private static List<String> findMatchingKeys(InstanceDescriptor instance, String search) {
		return instance.heldLocks()
			.stream()
			.filter((lock) -> matches(search, lock.key(), lock.acquiredBy(), instance.instanceId()))
			.map(HeldLockDescriptor::key)
			.distinct()
			.toList();
	}

	private static boolean matches(String search, String... texts) {
		String part = search.strip().toLowerCase(Locale.ROOT);
		return Stream.of(texts).anyMatch((text) -> text.toLowerCase(Locale.ROOT).contains(part));
	}

	private List<LockDescriptor> describe(Set<String> candidates, LockListing scanned) {
		List<String> keys = candidates.stream().filter(StoredText::isValidKey).toList();
		// Send all requests before waiting for the first response.
		Map<String, CompletableFuture<LockStatus>> responses = new LinkedHashMap<>();
		for (String key : keys.isEmpty() ? List.of(PROBE_KEY) : keys) {
			responses.put(key, this.registry.get().describeAsync(key));
		}
		List<LockStatus> locks = new ArrayList<>();
		responses.forEach((key, response) -> {
			try {
				locks.add(Blocking.join(response));
			}
			catch (CompletionException ex) {
				if (!(NestedExceptionUtils.getMostSpecificCause(ex) instanceof CorruptLockDataException)) {
					throw ex;
				}
				// One corrupt lock must not hide the others. Only a scan can describe it.
				scanned.locks().stream().filter((lock) -> isCorrupt(lock.holder(), key)).forEach(locks::add);
			}
		});
		return LocksDescriptor.of(new LockListing(locks, true)).locks();
	}

	private static boolean isCorrupt(@Nullable LockHolder holder, String key) {
		return holder != null && holder.key().equals(key) && holder.acquiredAt() == null;
	}

}
