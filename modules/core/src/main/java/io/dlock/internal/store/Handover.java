package io.dlock.internal.store;

import java.time.Duration;

/**
 * A grant that the store has made to a queued request, as a delayed response to it.
 *
 * @param token the first of the grant's {@value LockStore#TOKENS_PER_GRANT} fencing
 * tokens
 * @param ttl the TTL that the store has granted, which started at an unknown time after
 * the request was sent
 * @see AcquireResult.Queued#handover()
 */
public record Handover(long token, Duration ttl) {
}
