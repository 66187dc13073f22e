package io.dlock.internal.store.redis;

import java.util.List;

import io.dlock.LockHolder;
import io.dlock.LossReason;
import io.dlock.internal.store.LockStore.RenewRequest;
import io.dlock.internal.store.RenewResult;

/**
 * The keys, arguments and result of one call of {@code renew.lua}.
 */
record RenewCommand(RedisKeys redisKeys, RenewRequest request) {

	/**
	 * Returns only the keys that exist for every held lock. While a cluster slot is
	 * migrating, Redis rejects a script if one of its keys is missing.
	 */
	String[] keys() {
		String name = this.request.id().key();
		if (this.request.isShared()) {
			return new String[] { this.redisKeys.lock(name), this.redisKeys.fence(name), this.redisKeys.members(name) };
		}
		return new String[] { this.redisKeys.lock(name), this.redisKeys.fence(name) };
	}

	String[] arguments(Recovery recovery) {
		String ttl = Long.toString(this.request.ttl().toMillis());
		if (this.request.isShared()) {
			return new String[] { expectedValue(), ttl, recovery.name(), this.request.id().toString(),
					Integer.toString(this.request.limit()) };
		}
		return new String[] { expectedValue(), ttl, recovery.name() };
	}

	/** Returns the value that the lock has while the grant holds it. */
	private String expectedValue() {
		return this.request.holder() + " " + this.request.token();
	}

	RenewResult toResult(List<Object> reply) {
		if (reply.isEmpty()) {
			return new RenewResult.Renewed();
		}
		String value = (String) reply.get(0);
		if (value.isEmpty()) {
			return new RenewResult.Lost(LossReason.DELETED, "the key no longer exists in Redis");
		}
		if (value.equals(expectedValue() + " revoked")) {
			return new RenewResult.Lost(LossReason.REVOKED, "it was force-released");
		}
		LockHolder holder = ScriptReplies.toHolder(this.request.id().key(), value, 0);
		return new RenewResult.Lost(LossReason.TAKEN_OVER, "held by " + holder.instanceId());
	}

	/** The event from which a renewal recovers, which determines what it may restore. */
	enum Recovery {

		/** No reconnect was detected, so a missing lock is treated as deleted. */
		NONE,

		/** The server may have loaded a snapshot, in which the lock has expired. */
		RECONNECT,

		/**
		 * The {@link GracePeriod} is active. The lock may have expired on the new master,
		 * which may also count members that have been released.
		 */
		FAILOVER;

		static Recovery of(RenewRequest request, GracePeriod gracePeriod) {
			if (gracePeriod.isActive()) {
				return FAILOVER;
			}
			return request.afterReconnect() ? RECONNECT : NONE;
		}

	}

}
