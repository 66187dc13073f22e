package io.dlock.autoconfigure;

import java.util.ArrayDeque;
import java.util.Queue;

import io.dlock.event.LockEvent;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.context.ApplicationEventPublisher;

/**
 * Publishes lock events to the application context. Events that occur while beans are
 * being created are deferred until {@link #start()}, because {@code @EventListener}
 * methods are not registered yet.
 */
final class ContextEventDispatcher {

	private static final Logger logger = LoggerFactory.getLogger(ContextEventDispatcher.class);

	/** Limits the memory used by a data migration that locks each of its rows. */
	static final int MAX_DEFERRED_EVENTS = 10_000;

	private final ApplicationEventPublisher publisher;

	/** Guarded by this. */
	private final Queue<LockEvent> deferred = new ArrayDeque<>();

	/** Guarded by this. */
	private long discarded;

	/** Whether the deferred events have been published. */
	private volatile boolean started;

	ContextEventDispatcher(ApplicationEventPublisher publisher) {
		this.publisher = publisher;
	}

	/** Receives an event from the registry. */
	void dispatch(LockEvent event) {
		if (this.started || !deferUnlessStarted(event)) {
			publish(event);
		}
	}

	private synchronized boolean deferUnlessStarted(LockEvent event) {
		if (this.started) {
			return false;
		}
		if (this.deferred.size() < MAX_DEFERRED_EVENTS) {
			this.deferred.add(event);
		}
		else {
			this.discarded++;
		}
		return true;
	}

	/** Publishes the deferred events in order. Later events are published immediately. */
	void start() {
		if (this.started) {
			return;
		}
		for (LockEvent event = nextOrStart(); event != null; event = nextOrStart()) {
			publish(event);
		}
		long discarded = discarded();
		if (discarded > 0) {
			logger.warn(
					"{} lock events were discarded because more than {} occurred while beans were being created."
							+ " Move the work to an ApplicationRunner if listeners must receive all of them",
					discarded, MAX_DEFERRED_EVENTS);
		}
	}

	private synchronized @Nullable LockEvent nextOrStart() {
		LockEvent next = this.deferred.poll();
		if (next == null) {
			this.started = true;
		}
		return next;
	}

	private synchronized long discarded() {
		return this.discarded;
	}

	private void publish(LockEvent event) {
		try {
			this.publisher.publishEvent(event);
		}
		catch (Throwable ex) {
			logger.error("Listener failed to process {}. The lock is not affected", event, ex);
		}
	}

}
