package io.dlock.internal.store.redis;

import org.jspecify.annotations.Nullable;

/**
 * The number of replicas that must acknowledge each write of a master. It rises as soon
 * as more replicas keep up, because any of them can be promoted. It falls only when the
 * missing replicas are shown to be down, because a replica that is merely cut off is
 * about to be promoted without the writes that it misses.
 * <p>
 * All times are values of {@link System#nanoTime()}. This class is thread-safe.
 */
final class InSyncReplicas {

	/** Written under {@code this}. */
	private volatile int count;

	/** Written under {@code this}. */
	private volatile @Nullable Shortfall shortfall;

	InSyncReplicas(int count) {
		this.count = count;
	}

	int count() {
		return this.count;
	}

	/** Returns the current shortfall, or {@code null} if no replica is known to miss. */
	@Nullable Shortfall shortfall() {
		return this.shortfall;
	}

	/** Records that the given number of replicas keep up with the master. */
	synchronized void include(int replicas) {
		this.count = Math.max(this.count, replicas);
	}

	/** Records the result of a {@code WAIT} for the given number of replicas. */
	synchronized void onAcks(int requested, int acks, long sentAt) {
		Shortfall previous = this.shortfall;
		if (acks >= Math.min(requested, this.count)) {
			include(acks);
			this.shortfall = null;
		}
		else if (previous == null || acks < previous.acks()) {
			// What the witnesses saw earlier says nothing about this fault.
			this.shortfall = new Shortfall(acks, sentAt, sentAt);
		}
		else {
			this.shortfall = new Shortfall(previous.acks(), previous.since(), sentAt);
		}
	}

	/** Records that a {@code WAIT} has failed, which says nothing about the replicas. */
	synchronized void onUnknownAcks() {
		this.shortfall = null;
	}

	/**
	 * Stops waiting for the replicas that are missing.
	 * @return {@code false} if the shortfall has changed since it was examined
	 */
	synchronized boolean excuse(Shortfall examined) {
		if (!examined.equals(this.shortfall)) {
			return false;
		}
		this.count = examined.acks();
		this.shortfall = null;
		return true;
	}

	synchronized void excuseAll() {
		this.count = 0;
		this.shortfall = null;
	}

	/**
	 * A series of {@code WAIT} commands that too few replicas have acknowledged.
	 *
	 * @param acks the number of replicas that have acknowledged all of them
	 * @param since when the first one was sent
	 * @param until when the latest one was sent
	 */
	record Shortfall(int acks, long since, long until) {
	}

}
