package io.dlock.internal.store;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

import io.dlock.LockHolder;
import io.dlock.internal.store.LockStore.AcquireRequest;
import io.dlock.internal.store.LockStore.LockListing;
import io.dlock.internal.store.LockStore.LockStatus;
import io.dlock.internal.store.LockStore.Metadata;
import io.dlock.internal.store.LockStore.ReleaseRequest;
import io.dlock.internal.store.LockStore.RenewRequest;
import org.jspecify.annotations.Nullable;

import static org.awaitility.Awaitility.await;

/**
 * A blocking client that represents one application instance in store tests.
 */
public final class StoreClient implements AutoCloseable {

	private static final int TIMEOUT_SECONDS = 20;

	private final String id;

	private final LockStore store;

	private final RecordingListener listener = new RecordingListener();

	private boolean notified = true;

	private long maxSeenToken;

	private StoreClient(String id, LockStore store) {
		this.id = id;
		this.store = store;
	}

	/** Starts a store for an instance and waits until it is connected. */
	public static StoreClient start(String id, LockStore store) {
		StoreClient client = new StoreClient(id, store);
		store.start(id, client.listener);
		await(id + " is connected").until(() -> client.listener.connections().contains("connected"));
		return client;
	}

	public String id() {
		return this.id;
	}

	public LockStore store() {
		return this.store;
	}

	public RecordingListener listener() {
		return this.listener;
	}

	public GrantId grant(String key, long counter) {
		return new GrantId(key, this.id, counter);
	}

	/**
	 * Sets the greatest seen token that subsequent requests include.
	 */
	public void setMaxSeenToken(long token) {
		this.maxSeenToken = token;
	}

	public AcquireResult sendAcquire(String key, long counter, Duration ttl, @Nullable Duration waited) {
		return send(request(key, counter, ttl, waited));
	}

	/** Requests the lock without entering the queue. */
	public AcquireResult tryAcquire(String key, long counter, Duration ttl) {
		return sendAcquire(key, counter, ttl, null);
	}

	public AcquireResult.Granted acquire(String key, long counter, Duration ttl) {
		return (AcquireResult.Granted) sendAcquire(key, counter, ttl, Duration.ZERO);
	}

	public AcquireResult.Queued queue(String key, long counter, Duration ttl) {
		return (AcquireResult.Queued) sendAcquire(key, counter, ttl, Duration.ZERO);
	}

	/** Sends a shared request, which enters the queue if there is no room. */
	public AcquireResult acquireShared(String key, long counter, Duration ttl, int limit) {
		return send(new AcquireRequest(grant(key, counter), ttl, this.maxSeenToken, Duration.ZERO, null, limit));
	}

	/** Sends a request, and records the delivery of its grant as a notification. */
	private AcquireResult send(AcquireRequest request) {
		AcquireResult result = getResult(this.store.acquire(request));
		if (result instanceof AcquireResult.Queued queued && queued.handover() != null) {
			queued.handover().thenRun(() -> this.listener.changed(request.id()));
		}
		return result;
	}

	/** Sends a shared request that does not enter the queue. */
	public AcquireResult tryAcquireShared(String key, long counter, Duration ttl, int limit) {
		return getResult(
				this.store.acquire(new AcquireRequest(grant(key, counter), ttl, this.maxSeenToken, null, null, limit)));
	}

	/** Acquires a share of the lock, which must have room, and returns the token. */
	public long join(String key, long counter, Duration ttl, int limit) {
		return ((AcquireResult.Granted) acquireShared(key, counter, ttl, limit)).token();
	}

	public AcquireResult.Queued queueShared(String key, long counter, Duration ttl, int limit) {
		return (AcquireResult.Queued) acquireShared(key, counter, ttl, limit);
	}

	public RenewResult renewShared(String key, long counter, long token, Duration ttl, int limit) {
		return renew(new RenewRequest(grant(key, counter), token, ttl, limit));
	}

	/** Returns the string forms of the members' IDs. */
	public List<String> members(String key) {
		return describe(key).members().stream().map(GrantId::toString).toList();
	}

	public void release(String key, long counter) {
		releaseWithRetention(key, counter, Duration.ZERO);
	}

	/** Releases the lock, which stays taken for some time. */
	public void releaseWithRetention(String key, long counter, Duration time) {
		getResult(this.store.release(new ReleaseRequest(grant(key, counter), time, null)));
	}

	/**
	 * Tries to acquire the lock and write metadata.
	 * @param lastToken the token of the metadata that was last read
	 */
	public AcquireResult tryAcquireWithMetadata(String key, long counter, long lastToken, String value) {
		return getResult(this.store.acquire(
				new AcquireRequest(grant(key, counter), Duration.ofMinutes(1), 0, null, metadata(lastToken, value))));
	}

	public void releaseWithMetadata(String key, long counter, AcquireResult granted, String value) {
		long token = ((AcquireResult.Granted) granted).token();
		getResult(this.store.release(new ReleaseRequest(grant(key, counter), Duration.ZERO, metadata(token, value))));
	}

	static Metadata metadata(long token, String value) {
		return new Metadata("state", token, value, Duration.ofMinutes(1));
	}

	public RenewResult renew(RenewRequest request) {
		return getResult(this.store.renew(request));
	}

	public RenewRequest renewal(String key, long counter, AcquireResult.Granted granted, Duration ttl) {
		return new RenewRequest(grant(key, counter), granted.token(), ttl, LockStore.EXCLUSIVE);
	}

	public Optional<LockHolder> holder(String key) {
		return Optional.ofNullable(describe(key).holder());
	}

	public LockStatus describe(String key) {
		return getResult(this.store.describe(key));
	}

	public boolean revoke(String key, String instanceId, long counter) {
		return getResult(this.store.revoke(new GrantId(key, instanceId, counter), null));
	}

	public LockListing listLocks(int limit) {
		return getResult(this.store.listLocks(limit));
	}

	/** Makes this client poll, for stores that send no notifications. */
	StoreClient withoutNotifications() {
		this.notified = false;
		return this;
	}

	/**
	 * Waits until this instance learns that a grant was handed over or revoked, or that
	 * the lock is retained.
	 */
	public void awaitNotification(String key, long counter) {
		await("notification for " + this.id)
			.until(() -> this.notified ? this.listener.notifications().contains(grant(key, counter))
					: describe(key).members().contains(grant(key, counter)) || holder(key).map(GrantId::of)
						.map(GrantId::toString)
						.filter((holder) -> holder.equals(this.id + ":" + counter) || holder.endsWith(":0"))
						.isPresent());
	}

	public AcquireRequest request(String key, long counter, Duration ttl, @Nullable Duration waited) {
		return new AcquireRequest(grant(key, counter), ttl, this.maxSeenToken, waited, null);
	}

	private static <T> T getResult(CompletionStage<T> stage) {
		try {
			return stage.toCompletableFuture().get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
		}
		catch (ExecutionException ex) {
			throw new IllegalStateException(ex.getCause());
		}
		catch (TimeoutException ex) {
			throw new IllegalStateException("The store did not respond", ex);
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
			throw new IllegalStateException(ex);
		}
	}

	@Override
	public void close() {
		this.store.stop();
	}

}
