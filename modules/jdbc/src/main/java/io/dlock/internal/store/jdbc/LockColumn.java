package io.dlock.internal.store.jdbc;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;

import io.dlock.internal.store.SerializedLock;
import org.jspecify.annotations.Nullable;

/**
 * The columns of the lock table that store a {@link SerializedLock}.
 */
enum LockColumn {

	HOLDER, TOKEN, ACQUIRED_AT, EXPIRES_AT, REVOKED, WAIT_QUEUE, JOB_STATE, DELETE_AFTER;

	static final List<LockColumn> ALL = List.of(values());

	/** All column names, separated by commas. */
	static final String NAMES = ALL.stream().map(LockColumn::columnName).collect(Collectors.joining(", "));

	/** The end of the year 9999, which is the limit of MySQL's {@code DATETIME}. */
	private static final long MAX_EPOCH_MICROS = 253_402_300_799_000_000L;

	private final String columnName = name().toLowerCase(Locale.ROOT);

	String columnName() {
		return this.columnName;
	}

	/** Returns the value of this column, or {@code null} for SQL {@code NULL}. */
	@Nullable Object valueIn(SerializedLock state) {
		return switch (this) {
			case HOLDER -> state.holder();
			case TOKEN -> (state.token() != 0) ? state.token() : null;
			case ACQUIRED_AT -> acquiredAt(state.token());
			case EXPIRES_AT -> state.expiresAt();
			case REVOKED -> state.revoked();
			case WAIT_QUEUE -> state.waitQueue().isEmpty() ? null : state.waitQueue();
			case JOB_STATE -> state.jobState().isEmpty() ? null : state.jobState();
			case DELETE_AFTER -> state.deleteAfter();
		};
	}

	/**
	 * Tokens follow the clock of the database. This column is written for administrators
	 * and never read, so an implausible token must not make the write fail.
	 */
	private static @Nullable Instant acquiredAt(long token) {
		return (token > 0 && token <= MAX_EPOCH_MICROS) ? Instant.EPOCH.plus(token, ChronoUnit.MICROS) : null;
	}

}
