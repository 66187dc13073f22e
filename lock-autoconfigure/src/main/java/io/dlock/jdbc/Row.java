package io.dlock.jdbc;

import java.time.Instant;
import java.util.List;

import io.dlock.store.GrantId;

import io.dlock.store.LockRules;

/**
 * What a {@link LockTable} has about one lock at a time of the database.
 *
 * @param id a hash of the name of the lock
 * @param version 0 if there is no row
 * @param columns the texts of a {@link LockRules}, by {@link #COLUMNS}
 */
record Row(String id, String name, Instant now, long version, List<String> columns) {

	static final List<String> COLUMNS = List.of("holder", "held_until", "token", "waiting", "notes", "needed_until");

	String column(String column) {
		return this.columns.get(COLUMNS.indexOf(column));
	}

	boolean isHeldBy(GrantId id) {
		return column("holder").equals(id.toString());
	}

	boolean isAwaited() {
		return !column("waiting").isEmpty();
	}

	/** Returns what becomes of this row if it is written now. */
	Change change(long newVersion, List<String> changed) {
		return new Change(this, new Row(this.id, this.name, this.now, newVersion, changed));
	}

	/**
	 * What some steps make of a row.
	 *
	 * @param after has the same version if there is nothing to write
	 */
	record Change(Row before, Row after) {

		boolean isNeeded() {
			return this.after.version != this.before.version;
		}

		/** Whether a row that was read later shows this change. */
		boolean isIn(Row row) {
			return row.version == this.after.version && row.columns.equals(this.after.columns);
		}

		/** Whether the key is free then, and a crash that undoes it loses no note. */
		boolean leavesKeyFree() {
			return this.after.column("holder").isEmpty()
					&& this.after.column("notes").equals(this.before.column("notes"));
		}

	}

}
