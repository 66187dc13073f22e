package io.dlock.internal.fence;

import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.Map;

/**
 * The row of a lock in the fence table.
 *
 * @param token the fencing token of the lease that committed last
 * @param version a number that increases with every commit under the lock
 */
public record FenceRow(long token, long version) {

	/** The state of a lock under which nothing has been committed. */
	static final FenceRow MISSING = new FenceRow(0, 0);

	/** Maps the rows of a query for the token, the version and the ID. */
	static Map<String, FenceRow> byId(ResultSet result) throws SQLException {
		Map<String, FenceRow> rows = new HashMap<>();
		while (result.next()) {
			rows.put(String.valueOf(result.getString(3)), new FenceRow(result.getLong(1), result.getLong(2)));
		}
		return rows;
	}

}
