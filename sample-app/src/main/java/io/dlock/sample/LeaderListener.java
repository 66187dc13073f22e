package io.dlock.sample;

import io.dlock.LockRegistry;
import io.dlock.event.LockAcquiredEvent;
import io.dlock.event.LockEvent;
import io.dlock.event.LockListeningEvent;
import io.dlock.event.LockLostEvent;
import io.dlock.event.LockReleasedEvent;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.context.event.EventListener;
import org.springframework.core.annotation.Order;
import org.springframework.stereotype.Component;

/**
 * Runs the importer while this instance is the leader. The instance takes part in the
 * election because {@code dlock.leader-election.keys} contains {@code billing-imports}.
 * <p>
 * The importer must not start automatically, or it would run on every instance. If you
 * replace it with a message listener container, disable {@code autoStartup}.
 */
@Component
class LeaderListener {

	private static final Logger logger = LoggerFactory.getLogger(LeaderListener.class);

	private final LockRegistry locks;

	private final OrderImporter importer;

	LeaderListener(LockRegistry locks, OrderImporter importer) {
		this.locks = locks;
		this.importer = importer;
	}

	@EventListener(condition = "#event.key == 'billing-imports'")
	void logWaiting(LockListeningEvent event) {
		logger.info("This instance is waiting to take over '{}' from {}", event.getKey(), event.getHolder());
	}

	@EventListener(condition = "#event.key == 'billing-imports'")
	void start(LockAcquiredEvent event) {
		// There is no lease if the term has already ended. If you ever close the
		// Leadership, store it and use it here, because joinElection would rejoin.
		this.locks.joinElection(event.getKey()).lease().ifPresent(this.importer::start);
	}

	/**
	 * Unless the lock was lost, the next leader starts only after this method returns. It
	 * must be idempotent, because it can be invoked more than once.
	 */
	@Order(0) // Before other listeners, which may block during an outage.
	@EventListener(classes = { LockReleasedEvent.class, LockLostEvent.class },
			condition = "#event.key == 'billing-imports'")
	void stop(LockEvent event) {
		this.importer.stop();
	}

}
