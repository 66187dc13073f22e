package io.dlock.internal.fence;

import java.sql.Connection;
import java.sql.SQLException;

import io.dlock.internal.sql.Dialect;
import io.dlock.internal.sql.Dialect.FenceAlgorithm;
import io.dlock.internal.sql.SqlErrors;
import org.slf4j.LoggerFactory;

import org.springframework.dao.DataAccessResourceFailureException;

/**
 * Detects whether a callback has written on the connection of a transaction that has
 * ended. Spring commits such a write only after the last callback.
 */
public final class CallbackWrites {

	private CallbackWrites() {
	}

	/**
	 * Returns false if a connection is known to have no uncommitted write.
	 * @param ifUnknown the result for a database that cannot tell, such as H2
	 * @throws DataAccessResourceFailureException if the driver has had to reconnect
	 */
	public static boolean mayExist(Connection connection, boolean ifUnknown) {
		try {
			if (TransactionResources.isUnfetched(connection) || connection.isClosed()) {
				return false;
			}
			Dialect dialect = Dialect.of(connection);
			if (dialect.fenceAlgorithm() == FenceAlgorithm.STANDARD_SQL) {
				return ifUnknown;
			}
			// PostgreSQL's probe needs a savepoint.
			return (Snapshots.hasBegunInPostgres(connection) && TestedConnections.findUntested(connection) != null)
					|| dialect.mayHaveWritten(connection);
		}
		catch (SQLException ex) {
			if (SqlErrors.isUnavailable(ex)) {
				String message = "The connection has failed after its transaction, so the writes of callbacks are lost";
				LoggerFactory.getLogger(CallbackWrites.class)
					.warn(message, Snapshots.connectionFailure(connection, message, ex));
			}
			return true;
		}
	}

}
