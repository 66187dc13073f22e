package io.dlock.internal.store.jdbc;

import javax.sql.DataSource;

/**
 * A {@link DataSource} whose settings can change at runtime. A {@link JdbcLockStore}
 * polls the settings, and replaces its connection when they change.
 */
public interface ReconfigurableDataSource extends DataSource {

	/**
	 * Returns the settings that determine the database and user of a new connection.
	 * Called once a second, so it must not fetch credentials.
	 * @return a value that is compared with {@link Object#equals}
	 */
	Object connectionSettings();

}
