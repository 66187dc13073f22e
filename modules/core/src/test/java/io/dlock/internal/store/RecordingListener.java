package io.dlock.internal.store;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * A {@link StoreListener} that records its callbacks.
 */
public final class RecordingListener implements StoreListener {

	private final List<GrantId> notifications = new CopyOnWriteArrayList<>();

	private volatile boolean listening;

	private final List<String> connections = new CopyOnWriteArrayList<>();

	private final List<Throwable> causes = new CopyOnWriteArrayList<>();

	/** Returns whether a test notification, which uses counter 0, has arrived. */
	public boolean isListening() {
		return this.listening;
	}

	/** Returns the grants whose state has changed. */
	public List<GrantId> notifications() {
		return this.notifications;
	}

	/**
	 * Returns each {@code connected} and {@code disconnected}, in order.
	 */
	public List<String> connections() {
		return this.connections;
	}

	public List<Throwable> causes() {
		return this.causes;
	}

	@Override
	public void changed(GrantId id) {
		if (id.counter() == 0) {
			this.listening = true;
		}
		else {
			this.notifications.add(id);
		}
	}

	@Override
	public void connected() {
		this.connections.add("connected");
	}

	@Override
	public void disconnected(Throwable cause) {
		this.causes.add(cause);
		this.connections.add("disconnected");
	}

}
