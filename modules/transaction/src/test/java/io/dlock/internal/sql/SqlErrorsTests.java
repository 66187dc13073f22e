package io.dlock.internal.sql;

import java.sql.SQLException;

import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link SqlErrors}.
 */
class SqlErrorsTests {

	@Test
	void isConflictDistinguishesVendorsWithSameErrorCode() {
		assertThat(SqlErrors.isConflict(new SQLException("Record has changed", "HY000", 1020))).isTrue();
		assertThat(SqlErrors.isConflict(new SQLException("ORA-01020", "72000", 1020))).isFalse();
	}

}
