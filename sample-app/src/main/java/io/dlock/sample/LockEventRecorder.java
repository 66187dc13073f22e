package io.dlock.sample;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;

import io.dlock.LockKind;
import io.dlock.event.LockAcquiredEvent;
import io.dlock.event.LockEvent;
import io.dlock.event.LockFailedEvent;
import io.dlock.event.LockListeningEvent;
import io.dlock.event.LockLostEvent;
import io.dlock.event.LockReleasedEvent;
import org.jspecify.annotations.Nullable;

import org.springframework.context.event.EventListener;
import org.springframework.stereotype.Component;

/**
 * Records the recent lock lifecycle events of this instance, for example for a status
 * page.
 */
@Component
public class LockEventRecorder {

	private static final int MAX_ENTRIES_PER_KIND = 20;

	/** Grouped by kind so that frequent job events do not evict leadership events. */
	private final Map<LockKind, Deque<Entry>> entries = new EnumMap<>(LockKind.class);

	@EventListener
	void onAcquired(LockAcquiredEvent event) {
		add(event, "acquired", "Fencing token: " + event.getFencingToken());
	}

	@EventListener
	void onReleased(LockReleasedEvent event) {
		add(event, "released", "Held for " + event.getHoldTime().toMillis() + " ms");
	}

	@EventListener
	void onFailed(LockFailedEvent event) {
		add(event, "failed", "Reason: " + event.getReason());
	}

	@EventListener
	void onListening(LockListeningEvent event) {
		add(event, "listening", "Waiting for " + event.getHolder());
	}

	@EventListener
	void onLost(LockLostEvent event) {
		add(event, "lost", "Reason: " + event.getReason());
	}

	private synchronized void add(LockEvent event, String type, String detail) {
		Deque<Entry> recent = this.entries.computeIfAbsent(event.getKind(), (kind) -> new ArrayDeque<>());
		String holder = (event instanceof LockFailedEvent failed) ? failed.getHolder() : null;
		recent.addFirst(new Entry(event.getTimestamp(), type, event.getKey(), event.getKind(), detail, holder));
		if (recent.size() > MAX_ENTRIES_PER_KIND) {
			recent.removeLast();
		}
	}

	/**
	 * {@return the recent events, latest first within each kind of lock}
	 */
	public synchronized List<Entry> getEntries() {
		return this.entries.values().stream().flatMap(Deque::stream).toList();
	}

	/**
	 * A recorded event.
	 *
	 * @param timestamp the time of the event, in milliseconds since the epoch
	 * @param type the type of the event
	 * @param key the key of the lock
	 * @param kind what the lock is used for
	 * @param detail a human-readable detail
	 * @param holder the instance that held the lock when an attempt failed, if known
	 */
	public record Entry(long timestamp, String type, String key, LockKind kind, String detail,
			@Nullable String holder) {
	}

}
