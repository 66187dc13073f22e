package io.dlock.internal.core;

import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

import io.dlock.FailureReason;
import io.dlock.Leadership;
import io.dlock.Lease;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The default {@link Leadership}: an untimed wait for a lock that starts over whenever
 * the lease ends or the registry restarts. It rejoins the election only after the
 * listeners have received the end of the previous lease, and so have stopped its work.
 */
final class DefaultLeadership implements Leadership {

	private static final Logger logger = LoggerFactory.getLogger(DefaultLeadership.class);

	private final LeaseDefinition definition;

	/** Makes the registry forget this leadership. */
	private final Consumer<DefaultLeadership> onClose;

	/**
	 * Identifies the current session. Guarded by {@code this}, which is never held while
	 * a command is sent.
	 */
	private @Nullable ActiveLocks locks;

	private volatile @Nullable Waiter waiter;

	/**
	 * {@link #onElected} writes this and then reads {@link #closed}, and {@link #close}
	 * does the reverse, so at least one of them releases the lease.
	 */
	private volatile @Nullable LeaseHandle handle;

	private volatile boolean closed;

	DefaultLeadership(LeaseDefinition definition, Consumer<DefaultLeadership> onClose) {
		this.definition = definition;
		this.onClose = onClose;
	}

	@Override
	public String key() {
		return this.definition.key();
	}

	@Override
	public Optional<Lease> lease() {
		LeaseHandle current = this.handle;
		return (current != null && current.isValid() && !this.closed) ? Optional.of(current) : Optional.empty();
	}

	/** Joins the election of a session, unless it has already done so. */
	void start(ActiveLocks locks, EventPublisher events) {
		synchronized (this) {
			if (this.locks == locks) {
				return;
			}
			this.locks = locks;
		}
		campaign(locks, events);
	}

	private void campaign(ActiveLocks locks, EventPublisher events) {
		Waiter candidate = locks.createWaiter(this.definition, Waiter.NO_TIMEOUT);
		synchronized (this) {
			if (this.locks != locks || !isCandidate(locks)) {
				return;
			}
			this.handle = null;
			this.waiter = candidate;
		}
		CompletableFuture<?> unused = locks.enqueue(candidate).awaitAsync((lease) -> {
			if (lease != null) { // Otherwise the candidate has withdrawn.
				onElected(locks, events, lease);
			}
			return lease != null;
		});
		// A concurrent close() or drain() cannot withdraw a waiter before it is enqueued.
		if (!isCandidate(locks)) {
			withdraw();
		}
	}

	private boolean isCandidate(ActiveLocks locks) {
		return !this.closed && locks.isRunning();
	}

	private void onElected(ActiveLocks locks, EventPublisher events, HeldLease lease) {
		this.handle = new LeaseHandle(lease);
		events.log(() -> logger.info("This instance became the leader for '{}' with token {}", key(),
				lease.fencingToken()));
		lease.afterEndPublished(() -> {
			if (lease.isReleased()) { // A loss is logged by the lease.
				logger.info("This instance resigned as the leader for '{}'", key());
			}
			lease.release(); // A revoked lease keeps the lock until it is released.
			campaign(locks, events);
		});
		if (!isCandidate(locks)) {
			lease.release();
		}
	}

	@Override
	public void close() {
		this.onClose.accept(this);
		this.closed = true;
		withdraw();
		LeaseHandle current = this.handle;
		if (current != null) {
			current.close();
		}
	}

	/** Stops waiting for the lock. A lease that is already held is not affected. */
	void withdraw() {
		Waiter current = this.waiter;
		if (current != null) {
			current.withdraw(FailureReason.INTERRUPTED);
		}
	}

	/** Releases the lease at shutdown, after {@link #withdraw}, without blocking. */
	void release() {
		LeaseHandle current = this.handle;
		if (current != null) {
			current.lease().release();
		}
	}

}
