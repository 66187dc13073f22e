package io.dlock.internal.fence;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;

import io.dlock.Lease;
import io.dlock.internal.fence.FenceTable.Options;
import io.dlock.internal.sql.SchemaScript;
import io.dlock.internal.sql.TableCreator.Table;
import io.dlock.testing.DatabaseServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.mockito.ArgumentCaptor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.junit.jupiter.api.Assumptions.assumeTrue;
import static org.mockito.AdditionalAnswers.delegatesTo;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.atLeastOnce;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.verify;

/**
 * Tests the fence's statements for MariaDB. They contain a number, so the
 * {@code database} stage of CI runs these tests in a locale with Arabic digits.
 */
@Tag("slow")
@EnabledIf(value = "io.dlock.testing.DatabaseServer#hasMariaDb", disabledReason = "MariaDB is not installed")
@Tag("database")
@Tag("weekly")
class MariaDbFenceTests {

	private static final Options OPTIONS = new Options(false, (_) -> null, "");

	@Test
	void statementsDoNotDependOnDefaultLocale() throws SQLException {
		try (DatabaseServer server = DatabaseServer.start("mariadb"); Connection connection = server.connect()) {
			server.execute(SchemaScript.of(connection).createTable(Table.FENCE, "dlock_fence"));
			Connection recorded = mock(Connection.class, delegatesTo(connection));
			Lease lease = mock();
			given(lease.key()).willReturn("account");
			given(lease.fencingToken()).willReturn(2L);
			new TableFence("dlock_fence").check(recorded, List.of(lease), OPTIONS);
			given(lease.fencingToken()).willReturn(1L);
			assertThatExceptionOfType(SQLException.class)
				.isThrownBy(() -> new TableFence("dlock_fence").check(recorded, List.of(lease), OPTIONS))
				.withMessageContaining("another holder");
			// Before 11.6.2, MariaDB ignores the comment that contains the number.
			ArgumentCaptor<String> statements = ArgumentCaptor.captor();
			verify(recorded, atLeastOnce()).prepareStatement(statements.capture());
			assertThat(statements.getAllValues()).allMatch((sql) -> sql.matches("\\p{ASCII}+"));
		}
	}

	@Test
	void snapshotConflictIsRetryable() throws SQLException {
		try (DatabaseServer server = DatabaseServer.start("mariadb");
				Connection other = server.connect();
				Connection connection = server.connect();
				Statement statement = connection.createStatement()) {
			assumeTrue(
					statement.executeQuery("SHOW VARIABLES LIKE 'innodb_snapshot_isolation'").next()
							&& server.queryForInt("SELECT 0 /*M!110602 + 1 */") == 0,
					"Requires optional snapshot isolation: install MariaDB 10.11.8 or a later version before 11.6.2");
			server.execute(SchemaScript.of(connection).createTable(Table.FENCE, "dlock_fence"));
			TableFence fence = new TableFence("dlock_fence");
			Lease lease = mock();
			given(lease.key()).willReturn("account");
			given(lease.fencingToken()).willReturn(1L);
			connection.setAutoCommit(false);
			statement.execute("SET innodb_snapshot_isolation = ON");
			statement.execute("START TRANSACTION WITH CONSISTENT SNAPSHOT");
			fence.check(other, List.of(lease), OPTIONS);
			assertThatExceptionOfType(SQLException.class)
				.isThrownBy(() -> fence.check(connection, List.of(lease), OPTIONS))
				.extracting(SQLException::getSQLState)
				.isEqualTo(TableFence.CONFLICT_SQL_STATE);
			connection.rollback();
			fence.check(connection, List.of(lease), OPTIONS);
		}
	}

}
