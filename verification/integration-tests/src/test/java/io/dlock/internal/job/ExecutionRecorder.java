package io.dlock.internal.job;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Timestamp;
import java.time.Instant;
import java.util.GregorianCalendar;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TimeZone;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;

import io.dlock.context.CurrentLock;
import io.dlock.internal.store.LockStore.LockStatus;
import io.dlock.internal.store.SerializedLock;
import io.dlock.internal.store.StoredLock;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.RedisServer;
import org.jspecify.annotations.Nullable;

/**
 * Records job executions, each with the scheduled time that it claimed in the store.
 */
final class ExecutionRecorder {

	private final RedisServer server;

	/** The store to use instead of Redis, if any. */
	private final @Nullable DatabaseServer database;

	private final List<Execution> executions = new CopyOnWriteArrayList<>();

	ExecutionRecorder(RedisServer server, @Nullable DatabaseServer database) {
		this.server = server;
		this.database = database;
	}

	/** Records the execution on the current thread. */
	synchronized void record(String job) {
		String key = CurrentLock.lease().key();
		long startNanos = System.nanoTime();
		String scheduledTime = null;
		for (String value : readHolderMetadata(key).values()) {
			// The token is followed by the fields of the latest execution.
			String[] fields = value.split("\\s", 6);
			if (fields.length > 5 && fields[4].equals("RUNNING")) {
				scheduledTime = fields[1];
			}
		}
		this.executions.add(new Execution(job, startNanos, scheduledTime));
	}

	/** Reads the metadata that was written under the current holder's token. */
	private Map<String, String> readHolderMetadata(String key) {
		Map<String, String> metadata = new HashMap<>();
		String token;
		if (this.database != null) {
			LockStatus lock = readRow(key);
			token = Long.toString(lock.holder().fencingToken());
			metadata.putAll(lock.metadata());
		}
		else {
			String hashKey = "dlock:{" + key + "}:job";
			token = this.server.lock(key).split(" ", -1)[1];
			this.server.cli("HKEYS", hashKey)
				.lines()
				.forEach((name) -> metadata.put(name, this.server.cli("HGET", hashKey, name)));
		}
		metadata.values().removeIf((value) -> value.compareTo(token) < 0);
		return metadata;
	}

	/** Returns the status of a lock according to the lock table. */
	private LockStatus readRow(String key) {
		try (Connection connection = this.database.connect();
				PreparedStatement statement = connection.prepareStatement("SELECT * FROM dlock_locks WHERE name = ?")) {
			statement.setString(1, key);
			ResultSet row = statement.executeQuery();
			row.next();
			Timestamp expiresAt = row.getTimestamp("expires_at", new GregorianCalendar(TimeZone.getTimeZone("UTC")));
			SerializedLock state = new SerializedLock(row.getString("holder"), row.getLong("token"),
					(expiresAt != null) ? expiresAt.toInstant() : null, row.getBoolean("revoked"),
					Objects.toString(row.getString("wait_queue"), ""), Objects.toString(row.getString("job_state"), ""),
					null);
			return new StoredLock(key, state).describe(Instant.now());
		}
		catch (SQLException ex) {
			throw new IllegalStateException(ex);
		}
	}

	List<Execution> all() {
		return this.executions;
	}

	List<Execution> of(String job) {
		return this.executions.stream().filter((execution) -> execution.job().equals(job)).toList();
	}

	/** Counts executions by scheduled time. Direct calls have the key {@code "null"}. */
	Map<String, Long> countByScheduledTime(String job) {
		return of(job).stream()
			.collect(Collectors.groupingBy((execution) -> String.valueOf(execution.scheduledTime()),
					Collectors.counting()));
	}

	/** Returns the scheduled times at which the job ran, in order. */
	List<Long> scheduledMillis(String job) {
		return countByScheduledTime(job).keySet().stream().map(Long::valueOf).sorted().toList();
	}

	/**
	 * A recorded execution.
	 *
	 * @param startNanos the {@link System#nanoTime} at which it started
	 * @param scheduledTime the scheduled time, or {@code null} for a direct call
	 */
	record Execution(String job, long startNanos, @Nullable String scheduledTime) {
	}

}
