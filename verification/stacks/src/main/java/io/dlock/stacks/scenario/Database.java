package io.dlock.stacks.scenario;

/**
 * The databases on which the stacks run.
 */
public enum Database {

	POSTGRESQL("PostgreSQL", "postgresql", "jdbc:postgresql://127.0.0.1:%s/%s?user=dlock&sslmode=disable", "postgres",
			"TIMESTAMPTZ", "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'advisory' AND datname LIKE '%s%%'"),

	MYSQL("MySQL", "mysql-connector-j", "jdbc:mysql://127.0.0.1:%s/%s?user=dlock&sslMode=DISABLED", "test",
			"DATETIME(6)", "SELECT 1 FROM information_schema.processlist WHERE state = 'User lock' AND db LIKE '%s%%'");

	private final String title;

	private final String driver;

	private final String url;

	final String defaultDatabase;

	final String timestampType;

	/** Selects the sessions that wait for an advisory lock, given a database prefix. */
	final String waitersQuery;

	Database(String title, String driver, String url, String defaultDatabase, String timestampType,
			String waitersQuery) {
		this.title = title;
		this.driver = driver;
		this.url = url;
		this.defaultDatabase = defaultDatabase;
		this.timestampType = timestampType;
		this.waitersQuery = waitersQuery;
	}

	/** Returns the artifact ID of the JDBC driver. */
	public String driver() {
		return this.driver;
	}

	/**
	 * Returns a URL without TLS, so that {@link CommitDelayingProxy} can find a commit.
	 */
	String url(int port, String database) {
		return this.url.formatted(port, database);
	}

	@Override
	public String toString() {
		return this.title;
	}

}
