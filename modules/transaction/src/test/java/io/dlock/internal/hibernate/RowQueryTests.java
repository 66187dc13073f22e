package io.dlock.internal.hibernate;

import io.dlock.internal.hibernate.RowQuery.Purpose;
import org.hibernate.dialect.PostgreSQLDialect;
import org.hibernate.engine.spi.SessionImplementor;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.BDDMockito.given;
import static org.mockito.BDDMockito.willReturn;
import static org.mockito.Mockito.RETURNS_DEEP_STUBS;
import static org.mockito.Mockito.mock;

/**
 * Tests for {@link RowQuery}.
 */
class RowQueryTests {

	/** That query needs a savepoint, after which Atomikos discards the connection. */
	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void writerOfRowIsQueriedOnlyWithoutJta(boolean jta) {
		SessionImplementor session = mock(SessionImplementor.class, RETURNS_DEEP_STUBS);
		given(session.getJdbcServices().getDialect()).willReturn(new PostgreSQLDialect());
		given(session.getTransactionCoordinator().getTransactionCoordinatorBuilder().isJta()).willReturn(jta);
		willReturn(true).given(session).doReturningWork(any());
		assertThat(new RowQuery(session, mock(), Purpose.WRITE).isWrittenByTransaction()).isEqualTo(!jta);
	}

}
