package io.dlock.internal.store.jdbc;

import java.net.UnknownHostException;
import java.sql.Connection;
import java.sql.Driver;
import java.sql.SQLException;

import org.junit.jupiter.api.Test;

import org.springframework.jdbc.datasource.SimpleDriverDataSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.RETURNS_MOCKS;
import static org.mockito.Mockito.mock;

/**
 * Tests for {@link UnpooledDataSource}.
 */
class UnpooledDataSourceTests {

	@Test
	void getConnectionGivesConfigurationAdviceOnlyUntilItHasSucceeded() throws SQLException {
		Driver driver = mock();
		Connection connection = mock(Connection.class, RETURNS_MOCKS);
		SQLException failure = new SQLException("Connection refused");
		given(driver.connect(any(), any())).willThrow(failure).willReturn(connection).willThrow(failure);
		UnpooledDataSource dataSource = new UnpooledDataSource(new SimpleDriverDataSource(driver, "jdbc:any:shop"));
		assertThatExceptionOfType(SQLException.class).isThrownBy(dataSource::getConnection)
			.withMessageContaining("set dlock.jdbc.data-source");
		dataSource.getConnection().close();
		assertThatExceptionOfType(SQLException.class).isThrownBy(dataSource::getConnection)
			.withMessageContaining("Connection refused")
			.withMessageNotContaining("dlock.jdbc.data-source");
	}

	@Test
	void getConnectionWhenItFailsNamesServerAndCause() throws SQLException {
		Driver driver = mock();
		SQLException failure = new SQLException("The connection attempt failed.", "08001",
				new UnknownHostException("db"));
		given(driver.connect(any(), any())).willThrow(failure)
			.willReturn(mock(Connection.class, RETURNS_MOCKS))
			.willThrow(failure);
		UnpooledDataSource dataSource = new UnpooledDataSource(
				new SimpleDriverDataSource(driver, "jdbc:any://db:5432/shop?password=secret"));
		assertNamesServerAndCause(dataSource);
		dataSource.getConnection().close();
		assertNamesServerAndCause(dataSource);
	}

	private static void assertNamesServerAndCause(UnpooledDataSource dataSource) {
		assertThatExceptionOfType(SQLException.class).isThrownBy(dataSource::getConnection)
			.withMessageContainingAll("jdbc:any://db:5432/shop", "attempt failed", "UnknownHostException: db")
			.withMessageNotContaining("secret")
			.satisfies((ex) -> assertThat(ex.getSQLState()).isEqualTo("08001"));
	}

}
