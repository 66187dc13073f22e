package io.dlock.stacks.scenario;

import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Creates and reads the table {@code account} with connections that bypass the stack.
 * Each shard is a database, and has the accounts whose ID leaves its number as the
 * remainder.
 */
final class AccountTable implements AutoCloseable {

	private final Database database;

	private final String prefix;

	private final List<Connection> shards = new ArrayList<>();

	AccountTable(Database database, int port, String name, int shards, int accounts) throws SQLException {
		this.database = database;
		this.prefix = name + "_";
		try (Connection server = DriverManager.getConnection(database.url(port, database.defaultDatabase))) {
			for (int shard = 0; shard < shards; shard++) {
				execute(server, "CREATE DATABASE " + this.prefix + shard);
				this.shards.add(DriverManager.getConnection(database.url(port, this.prefix + shard)));
				execute(this.shards.getLast(),
						"CREATE TABLE account (id BIGINT PRIMARY KEY, balance BIGINT NOT NULL, changed_at %s)"
							.formatted(database.timestampType));
			}
		}
		for (long id = 1; id <= accounts; id++) {
			execute(shardOf(id), "INSERT INTO account (id, balance) VALUES (%s, 0)".formatted(id));
		}
	}

	/** Returns the URL of each shard, at the given port. */
	List<String> urls(int port) {
		return IntStream.range(0, this.shards.size())
			.mapToObj((shard) -> this.database.url(port, this.prefix + shard))
			.toList();
	}

	/** Reads balances, and fails if a transaction has left one of the rows locked. */
	List<Long> balances(long firstId, int count) throws SQLException {
		List<Long> balances = new ArrayList<>();
		for (long id = firstId; id < firstId + count; id++) {
			try (Statement statement = shardOf(id).createStatement()) {
				statement.setQueryTimeout(30);
				try (ResultSet row = statement
					.executeQuery("SELECT balance FROM account WHERE id = %s FOR UPDATE".formatted(id))) {
					row.next();
					balances.add(row.getLong(1));
				}
			}
		}
		return balances;
	}

	/** Makes a lock of the JDBC store expire. */
	void expireLock(String key) throws SQLException {
		execute(this.shards.getFirst(),
				"UPDATE dlock_locks SET expires_at = '2020-01-01', version = version + 1 WHERE name = '" + key + "'");
	}

	/** Returns whether a session of the application waits for an advisory lock. */
	boolean hasWaiter() throws SQLException {
		try (Statement statement = this.shards.getFirst().createStatement();
				ResultSet row = statement.executeQuery(this.database.waitersQuery.formatted(this.prefix))) {
			return row.next();
		}
	}

	private Connection shardOf(long id) {
		return this.shards.get((int) (id % this.shards.size()));
	}

	private static void execute(Connection connection, String sql) throws SQLException {
		try (Statement statement = connection.createStatement()) {
			statement.execute(sql);
		}
	}

	@Override
	public void close() throws SQLException {
		for (Connection shard : this.shards) {
			shard.close();
		}
	}

}
