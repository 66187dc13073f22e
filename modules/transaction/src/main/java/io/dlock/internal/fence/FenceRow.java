package io.dlock.internal.fence;

import java.sql.ResultSet;
import java.sql.SQLException;

/**
 * The row of a lock in the fence table.
 *
 * @param token the fencing token of the lease that committed last
 * @param version a number that increases with every commit under the lock
 */
public record FenceRow(long token, long version) {

	/** The state of a lock under which nothing has been committed. */
	static final FenceRow MISSING = new FenceRow(0, 0);

	/** Maps the first two columns of the current row. */
	static FenceRow from(ResultSet row) throws SQLException {
		return new FenceRow(row.getLong(1), row.getLong(2));
	}

}
