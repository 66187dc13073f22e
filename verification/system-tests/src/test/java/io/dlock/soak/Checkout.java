package io.dlock.soak;

import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;

import io.dlock.Lease;
import io.dlock.LeaseGroup;
import io.dlock.LockStoreUnavailableException;
import io.dlock.LockTimeoutException;
import io.dlock.event.LockListeningEvent;
import io.dlock.history.Checker;
import io.dlock.history.HistoryEntry;
import io.dlock.internal.core.InstanceStatus.HeldLock;
import io.dlock.internal.core.InternalRegistry;
import io.dlock.testing.application.TestApplication;

import org.springframework.context.ApplicationListener;

/**
 * Acquires random groups of keys, which overlap with those of the other processes. It
 * also checks that it keeps no later key while it waits for one.
 */
final class Checkout implements ApplicationListener<LockListeningEvent> {

	private static final int KEYS = 6;

	private final TestApplication node;

	private final Random random;

	Checkout(TestApplication node, Random random) {
		this.node = node;
		this.random = random;
	}

	void checkOutOnce() {
		String[] keys = this.random.ints(2 + this.random.nextInt(3), 0, KEYS)
			.mapToObj((number) -> Checker.GROUP_PREFIX + number)
			.toArray(String[]::new);
		long requestedAt = System.nanoTime();
		try {
			use(this.node.locks().acquireAll(Duration.ofMillis(this.random.nextInt(500)), keys), requestedAt);
		}
		catch (LockTimeoutException | LockStoreUnavailableException _) {
			// Both are expected during a fault.
		}
		catch (InterruptedException | RuntimeException ex) {
			recordUnexpected(ex + " at " + ex.getStackTrace()[0]);
		}
		LockSupport.parkNanos(this.random.nextInt(40_000_000));
	}

	private void use(LeaseGroup group, long requestedAt) {
		long obtainedAt = System.nanoTime();
		for (Lease lease : group.leases()) {
			this.node.journal()
				.accept(new HistoryEntry.Obtained(this.node.name(), lease.key(), lease.fencingToken(), requestedAt,
						obtainedAt));
		}
		LockSupport.parkNanos(this.random.nextInt(20_000_000));
		long checkedAt = System.nanoTime();
		long lastValidAt = group.isValid() ? checkedAt : HistoryEntry.NEVER;
		group.close();
		long endedAt = System.nanoTime();
		for (Lease lease : group.leases()) {
			AtomicBoolean lost = new AtomicBoolean();
			lease.onLost((_) -> lost.set(true));
			this.node.journal()
				.accept(new HistoryEntry.Ended(this.node.name(), lease.key(), lease.fencingToken(), 0, lastValidAt,
						endedAt, lost.get()));
		}
	}

	/**
	 * Runs on the waiting thread, while another one may still be giving keys back. Counts
	 * attempts instead of time, because the process can be paused.
	 */
	@Override
	public void onApplicationEvent(LockListeningEvent event) {
		if (!event.getKey().startsWith(Checker.GROUP_PREFIX)) {
			return;
		}
		List<String> later = heldAfter(event.getKey());
		for (int attempt = 0; attempt < 2000 && !later.isEmpty(); attempt++) {
			LockSupport.parkNanos(1_000_000);
			later = heldAfter(event.getKey());
		}
		if (!later.isEmpty()) {
			recordUnexpected("It holds %s while it waits for '%s'".formatted(later, event.getKey()));
		}
	}

	private List<String> heldAfter(String awaited) {
		return ((InternalRegistry) this.node.locks()).describe(1000)
			.held()
			.stream()
			.map(HeldLock::key)
			.filter((key) -> key.startsWith(Checker.GROUP_PREFIX) && key.compareTo(awaited) > 0)
			.toList();
	}

	private void recordUnexpected(String description) {
		this.node.journal().accept(new HistoryEntry.Unexpected(this.node.name(), System.nanoTime(), description));
	}

}
