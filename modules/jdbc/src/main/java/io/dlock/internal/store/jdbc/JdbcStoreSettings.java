package io.dlock.internal.store.jdbc;

import java.time.Duration;

import javax.sql.DataSource;

import io.dlock.internal.fence.TableFence;
import io.dlock.internal.sql.SchemaInitializationMode;

/**
 * The settings of a {@link JdbcLockStore}.
 *
 * @param dataSource opens a new connection on each call. It must not be the application's
 * pool, all of whose connections may belong to threads that wait for a lock
 * @param table the name of the lock table, optionally qualified with its schema
 * @param fenceTable the name of the table for the {@link TableFence}
 * @param timeout how long the database may take to respond
 * @param initializeSchema when missing tables are created
 * @param connectionLifetime the age at which the store replaces its connection
 */
public record JdbcStoreSettings(DataSource dataSource, String table, String fenceTable, Duration timeout,
		SchemaInitializationMode initializeSchema, Duration connectionLifetime) {
}
