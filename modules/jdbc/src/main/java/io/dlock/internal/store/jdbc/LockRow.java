package io.dlock.internal.store.jdbc;

import java.time.Instant;

import io.dlock.internal.store.SerializedLock;

/**
 * The row of one lock in the {@link LockTable}.
 *
 * @param id the hash of the name
 * @param name the key of the lock
 * @param now the time of the database when the row was read
 * @param version the version for optimistic locking, or 0 if the row does not exist
 * @param state the content of the remaining columns
 */
record LockRow(String id, String name, Instant now, long version, SerializedLock state) {

	boolean exists() {
		return this.version != 0;
	}

	/** Returns whether the lock has waiters or members, which share a column. */
	boolean hasWaiters() {
		return !this.state.waitQueue().isEmpty();
	}

	/** Returns the change that gives this row another version and state. */
	Change change(long newVersion, SerializedLock newState) {
		return new Change(this, new LockRow(this.id, this.name, this.now, newVersion, newState));
	}

	/**
	 * The effect of a {@link RowOperation} on a row.
	 *
	 * @param before the row as it was read
	 * @param after the row to write, which has the same version if no write is needed
	 */
	record Change(LockRow before, LockRow after) {

		boolean requiresWrite() {
			return this.after.version != this.before.version;
		}

		/** Returns whether a row that was read later reflects this change. */
		boolean isVisibleIn(LockRow row) {
			return row.version == this.after.version && row.state.equals(this.after.state);
		}

		/** Returns whether the lock is free afterwards and the job state is unchanged. */
		boolean leavesKeyFree() {
			return this.after.state.holder() == null
					&& this.after.state.jobState().equals(this.before.state.jobState());
		}

	}

}
