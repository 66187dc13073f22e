package io.dlock.internal.fence;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

import org.jspecify.annotations.Nullable;

/**
 * What one lease knows about its row in the fence table of one database. Thread-safe,
 * because a lease may run transactions on several threads.
 */
final class FenceState {

	/**
	 * How many {@linkplain #writers() transaction IDs} are kept. The latest is not
	 * enough, because a transaction can still fail after it wrote the row.
	 */
	private static final int MAX_WRITERS = 16;

	private final Deque<Long> writers = new ArrayDeque<>();

	private @Nullable Long baseline;

	private @Nullable Long rejectedBy;

	/** Returns the version that the lease found before it began to read, if known. */
	synchronized @Nullable Long baseline() {
		return this.baseline;
	}

	/** The oldest version wins if two threads of the lease read it concurrently. */
	synchronized void recordBaseline(long version) {
		this.baseline = (this.baseline != null) ? Math.min(this.baseline, version) : version;
	}

	/** Returns the token of the holder whose commit caused a rejection, if any. */
	synchronized @Nullable Long rejectedBy() {
		return this.rejectedBy;
	}

	synchronized void recordRejection(long otherToken) {
		this.rejectedBy = otherToken;
	}

	/** Returns the ids of the lease's latest PostgreSQL transactions to write the row. */
	synchronized List<Long> writers() {
		return List.copyOf(this.writers);
	}

	synchronized void recordWriter(long transactionId) {
		if (this.writers.size() == MAX_WRITERS) {
			this.writers.removeFirst();
		}
		this.writers.addLast(transactionId);
	}

}
