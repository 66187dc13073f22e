package io.dlock.internal.store.jdbc;

import io.dlock.internal.fence.TableFence;
import io.dlock.internal.fence.TableFence.Address;
import io.dlock.internal.store.StoreEpoch;

/**
 * A connection to a writable server on which the tables exist, are accessible and have a
 * safe definition.
 *
 * @param connection the connection, which the owner of this record must close
 * @param table the lock table on that connection
 * @param tables where the tables are
 * @param epoch identifies the server process and its data
 * @param address the user and URL, as the {@link TableFence} compares them
 */
record VerifiedConnection(StoreConnection connection, LockTable table, SchemaVerifier.Tables tables, StoreEpoch epoch,
		Address address) {

	boolean hasSameTableAs(VerifiedConnection other) {
		return this.epoch.runId().equals(other.epoch.runId()) && this.tables.locks().equals(other.tables.locks());
	}

}
