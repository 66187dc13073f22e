package io.dlock.history;

/**
 * The lifetime of one lease, as observed by its holder.
 *
 * @param limit see {@link HistoryEntry.Obtained}
 * @param lastValidAt the last time at which it was valid, or {@link HistoryEntry#NEVER}
 * @param endedAt the time after its release, or at which its node was killed
 */
public record RecordedLease(String node, String key, long token, int limit, long requestedAt, long obtainedAt,
		long lastValidAt, long endedAt, Outcome outcome) {

	RecordedLease(HistoryEntry.Obtained begin, long lastValidAt, long endedAt, Outcome outcome) {
		this(begin.node(), begin.key(), begin.token(), begin.limit(), begin.requestedAt(), begin.obtainedAt(),
				lastValidAt, endedAt, outcome);
	}

	public boolean isShared() {
		return this.limit > 0;
	}

	@Override
	public String toString() {
		return "%s with token %d of '%s' (limit %d, requested %d, obtained %d, last valid %d, ended %d, %s)".formatted(
				this.node, this.token, this.key, this.limit, this.requestedAt, this.obtainedAt, this.lastValidAt,
				this.endedAt, this.outcome);
	}

	/** How a lease ended for its holder. */
	public enum Outcome {

		RELEASED, LOST, KILLED,

		/** No end was recorded. */
		OPEN

	}

}
