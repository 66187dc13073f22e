package io.dlock.internal.store.jdbc;

import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

import io.dlock.internal.sql.StoreDialect;
import io.dlock.internal.sql.StoreDialect.StatementOption;

/**
 * Executes the SQL with which the {@link TableCleaner} deletes expired rows.
 */
record ExpiredRows(LockTable table, StoreConnection connection, StoreDialect dialect) {

	ExpiredRows(LockTable table) {
		this(table, table.connection, table.dialect);
	}

	/**
	 * Returns the next range of a scan. Only the primary key can limit the rows that a
	 * statement examines, because the timestamps have no index.
	 * @param after the end of the previous range, or an empty string for the first
	 */
	Range nextRange(String after, int rows) throws SQLException {
		String sql = "SELECT MAX(id), COUNT(*) FROM (SELECT id FROM %s WHERE %s) ids".formatted(this.table.name,
				this.dialect.limit("id > ? ORDER BY id", rows));
		// H2's Oracle mode treats an empty string as NULL. A space also precedes all IDs.
		String start = after.isEmpty() ? " " : after;
		try (Statement statement = this.connection.execute(sql, List.of(start));
				ResultSet row = statement.getResultSet()) {
			row.next();
			return new Range(start, Objects.requireNonNullElse(row.getString(1), start), row.getInt(2) < rows);
		}
	}

	/** Returns the IDs of expired rows, except those that another session has locked. */
	List<String> find(Range range) throws SQLException {
		Instant now = this.table.readClock();
		String query = "SELECT id FROM " + this.table.name + " WHERE ";
		List<String> ids = this.connection.readStrings(query + "id > ? AND id <= ? AND delete_after < ?",
				List.of(range.after(), range.end(), now));
		if (ids.isEmpty()) {
			return ids;
		}
		// In MySQL, a locking query for the range would also lock the rows of held locks.
		String unlocked = "id IN " + LockTable.placeholders(ids.size()) + " FOR UPDATE SKIP LOCKED";
		return this.connection.readStrings(query + unlocked, ids);
	}

	/** Deletes the rows that are still expired, and their rows in the fence table. */
	void delete(List<String> ids, String fence) throws SQLException {
		if (ids.isEmpty()) {
			return;
		}
		Instant now = this.table.readClock();
		deleteBefore(this.dialect.deleteFrom(this.table.name, this.table.index), "delete_after < ?", now, ids);
		// A lock that was acquired again in the meantime keeps its fence row.
		String lockDeleted = "NOT EXISTS (SELECT 1 FROM %s used WHERE used.id = %s.id)".formatted(this.table.name,
				fence);
		deleteBefore(this.dialect.deleteFrom(fence, this.table.fenceIndex), "token < ? AND " + lockDeleted,
				this.table.lastReadMicros(), ids);
	}

	private void deleteBefore(String deleteFrom, String condition, Object cutoff, List<String> ids)
			throws SQLException {
		List<Object> values = new ArrayList<>(ids);
		values.addFirst(cutoff);
		this.connection.update(StatementOption.MAY_BLOCK,
				deleteFrom + " WHERE " + condition + " AND id IN " + LockTable.placeholders(ids.size()), values);
	}

	/**
	 * A range of row IDs.
	 *
	 * @param after the lower bound, exclusive
	 * @param end the upper bound, inclusive
	 * @param last whether the range reaches the end of the table
	 */
	record Range(String after, String end, boolean last) {
	}

}
