package io.dlock.internal.sql;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.regex.Pattern;

import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.RETURNS_DEFAULTS;
import static org.mockito.Mockito.mock;

/**
 * Pins the IDs, names, modes and order of the advisory locks. <strong>Do not change the
 * expectations:</strong> a version that locks anything else would not wait for the
 * commits of another.
 */
class AdvisoryLockFormatTests {

	private static final List<String> KEYS = List.of("payments", "order:42", "Zürich");

	private static final String KEY_IDS = "{-6811342980963720412,-1349353011741607287,8302412678782762546}";

	/** The IDs of the prefixes "payments", "order" and "Z". */
	private static final String PREFIX_IDS = "{-6910272701962663815,-6869923747901833015,-2101381006512407965}";

	private final Connection connection = mock();

	private final ResultSet row = mock();

	private final List<String> statements = new ArrayList<>();

	private final List<Object> parameters = new ArrayList<>();

	@BeforeEach
	void recordStatements() throws SQLException {
		PreparedStatement statement = mock(PreparedStatement.class, (call) -> {
			String method = call.getMethod().getName();
			if (method.equals("setObject")) {
				this.parameters.add(call.getArgument(1));
			}
			else if (method.startsWith("execute") && call.getArguments().length > 0) {
				this.statements.add(call.getArgument(0));
			}
			return (call.getMethod().getReturnType() == ResultSet.class) ? this.row : RETURNS_DEFAULTS.answer(call);
		});
		given(this.connection.createStatement()).willReturn(statement);
		given(this.connection.prepareStatement(any())).willAnswer((call) -> {
			this.statements.add(call.getArgument(0));
			return statement;
		});
	}

	@Test
	void postgresCommitSharesItsKeys() throws SQLException {
		new PostgresAdvisoryLocks("18").lock(this.connection, KEYS, 10);
		assertThat(find("pg_\\w*advisory\\w*\\(id\\)")).containsExactly("pg_advisory_xact_lock_shared(id)");
		assertThat(this.parameters).endsWith(KEY_IDS);
	}

	@Test
	void postgresWaiterLocksItsKeysAndSharesTheirPrefixes() throws SQLException {
		new PostgresAdvisoryLocks("18").awaitUnlocked(this.connection, KEYS);
		assertThat(find("pg_\\w*advisory\\w*\\(id\\)")).containsExactly("pg_advisory_xact_lock(id)",
				"pg_advisory_xact_lock_shared(id)");
		assertThat(this.parameters).containsExactly(KEY_IDS, PREFIX_IDS);
	}

	/** The hash code of "account" is negative. */
	@Test
	void largePostgresCommitLocksPrefixesIfItCannotReserveBlocks() throws SQLException {
		List<String> keys = new ArrayList<>(KEYS);
		keys.addAll(Collections.nCopies(30, "account7_a"));
		new PostgresAdvisoryLocks("18").lock(this.connection, keys, 10);
		assertThat(this.statements.get(0)).contains("generate_series(1, ", "/ 2 / 32) block");
		assertThat(find("pg_\\w*advisory\\w*\\(.*?\\)")).containsExactly("pg_try_advisory_xact_lock(? + block)",
				"pg_advisory_xact_lock(id)");
		assertThat(this.parameters).startsWith(2, 1733166239914986307L)
			.endsWith("{-6910272701962663815,-6869923747901833015,-2101381006512407965,4885703570468140179}");
	}

	@Test
	void mySqlCommitLocksOneLaneOfEachKey() throws SQLException {
		new MySqlAdvisoryLocks(false, 1).lock(this.connection, KEYS, 10);
		assertThat(find("GET_LOCK\\(.*?\\)\\)")).containsExactly(
				"GET_LOCK(CONCAT('dlock a1793fa5984ea324 ', MOD(CONNECTION_ID(), 8))",
				"GET_LOCK(CONCAT('dlock ed462295c289ba89 ', MOD(CONNECTION_ID(), 8))",
				"GET_LOCK(CONCAT('dlock 73381857e18bbe32 ', MOD(CONNECTION_ID(), 8))");
	}

	/** The name omits the leading zero of the ID. */
	@Test
	void mySqlWaiterChecksAllLanes() throws SQLException {
		given(this.row.next()).willReturn(true);
		given(this.row.getObject(1)).willReturn(1L);
		new MySqlAdvisoryLocks(false, 1).awaitUnlocked(this.connection, List.of("order:6"));
		assertThat(find("(?<=GET_LOCK\\(').*?(?=')")).containsExactly("dlock 6232cdc704afedd 0",
				"dlock 6232cdc704afedd 1", "dlock 6232cdc704afedd 2", "dlock 6232cdc704afedd 3",
				"dlock 6232cdc704afedd 4", "dlock 6232cdc704afedd 5", "dlock 6232cdc704afedd 6",
				"dlock 6232cdc704afedd 7");
	}

	private List<String> find(String regex) {
		return Pattern.compile(regex)
			.matcher(String.join("\n", this.statements))
			.results()
			.map((match) -> match.group())
			.toList();
	}

}
