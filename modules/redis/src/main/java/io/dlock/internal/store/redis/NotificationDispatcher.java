package io.dlock.internal.store.redis;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.HexFormat;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.Handover;
import io.dlock.internal.store.StoreListener;

/**
 * Dispatches the notifications that arrive on one {@link ConnectionSet}. A notification
 * that echoes the secret of a request that was queued through the same connections is a
 * {@link Handover}. Any other notification is only a hint for the listener. This class is
 * thread-safe.
 */
final class NotificationDispatcher {

	/** The format of a notification; see {@code queue.lua}. */
	private static final Pattern NOTIFICATION = Pattern.compile(
			"(?:granted (?<secret>\\S+) (?<token>\\d{1,18}) (?<ttl>\\d{1,12}) )?" + "(?<counter>\\d{1,18}) (?<lock>.*)",
			Pattern.DOTALL);

	private static final int SECRET_BYTES = 16;

	private final RedisKeys keys;

	private final String instanceId;

	private final StoreListener listener;

	private final byte[] seed = new byte[32];

	private final AtomicLong secretCounter = new AtomicLong();

	private final Map<GrantId, QueuedRequest> queuedRequests = new ConcurrentHashMap<>();

	NotificationDispatcher(RedisKeys keys, String instanceId, StoreListener listener) {
		this.keys = keys;
		this.instanceId = instanceId;
		this.listener = listener;
		new SecureRandom().nextBytes(this.seed);
	}

	/**
	 * Returns a value that cannot be guessed, even from earlier ones. It is derived from
	 * a random seed, because {@link SecureRandom} takes a lock and may read from a
	 * device, whereas callers include event loops.
	 */
	String nextSecret() {
		try {
			MessageDigest digest = MessageDigest.getInstance("SHA-256");
			digest.update(this.seed);
			digest.update(ByteBuffer.allocate(Long.BYTES).putLong(this.secretCounter.incrementAndGet()).array());
			return HexFormat.of().formatHex(digest.digest(), 0, SECRET_BYTES);
		}
		catch (NoSuchAlgorithmException ex) {
			throw new IllegalStateException(ex);
		}
	}

	/** Awaits the handover to a queued request, replacing any earlier request. */
	CompletionStage<Handover> expectHandover(GrantId id, String secret) {
		QueuedRequest request = new QueuedRequest(secret, new CompletableFuture<>());
		this.queuedRequests.put(id, request);
		return request.handover();
	}

	/** Stops awaiting the handover to a request, which has been resent or released. */
	void forget(GrantId id) {
		this.queuedRequests.remove(id);
	}

	/**
	 * Dispatches a notification, and ignores any other message.
	 * @param live whether the connections are still in use
	 */
	void dispatch(String message, boolean live) {
		Matcher matcher = NOTIFICATION.matcher(message);
		String key = matcher.matches() ? this.keys.nameOf(matcher.group("lock")) : null;
		if (key == null) {
			return;
		}
		GrantId id = new GrantId(key, this.instanceId, Long.parseLong(matcher.group("counter")));
		// Whatever the notification says, the request accepts no further one.
		QueuedRequest request = this.queuedRequests.remove(id);
		if (live && request != null && request.secret().equals(matcher.group("secret"))) {
			Duration ttl = Duration.ofMillis(Long.parseLong(matcher.group("ttl")));
			request.handover().complete(new Handover(Long.parseLong(matcher.group("token")), ttl));
		}
		else {
			this.listener.changed(id);
		}
	}

	private record QueuedRequest(String secret, CompletableFuture<Handover> handover) {
	}

}
