package io.dlock.internal.store.jdbc;

import java.sql.SQLException;

import io.dlock.internal.fence.JdbcFence;
import io.dlock.internal.sql.TableValidator;
import io.dlock.internal.store.StoreEpoch;

/**
 * A connection to a writable server on which the tables exist, are accessible and have a
 * safe definition.
 *
 * @param table the lock table, which owns the connection
 * @param tables where the tables are
 * @param epoch identifies the server process and its data
 * @param address the user and URL, as the {@link JdbcFence} compares them
 */
record VerifiedConnection(LockTable table, SchemaVerifier.Tables tables, StoreEpoch epoch, String address) {

	/** Verifies a new connection, and creates missing tables if the settings allow it. */
	static VerifiedConnection verify(JdbcStoreSettings settings, LockTable table, ServerDiagnostics server,
			TableValidator validator) throws SQLException {
		SchemaVerifier.Tables tables = new SchemaVerifier(settings, table, validator).verify();
		StoreEpoch epoch = new StoreEpoch(server.serverIdentity(), server.datasetIdentity());
		// A query for a missing table or for diagnostics may have failed.
		table.pollDenied();
		return new VerifiedConnection(table, tables, epoch, JdbcFence.address(table.connection()));
	}

	boolean hasSameTableAs(VerifiedConnection other) {
		return this.epoch.runId().equals(other.epoch.runId()) && this.tables.locks().equals(other.tables.locks());
	}

}
