package io.dlock.internal.transaction;

import java.time.Duration;
import java.util.List;

import org.junit.jupiter.api.Test;

import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.TransactionExecutionListener;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link SpringTransactionBinding}.
 */
class SpringTransactionBindingTests {

	private final JdbcTransactionManager manager = new JdbcTransactionManager();

	private final SpringTransactionBinding binding = new SpringTransactionBinding(List::of, Duration.ofSeconds(2),
			(lease, transactionName) -> {
			});

	@Test
	void registerWhenListenersAreImmutableKeepsThem() {
		TransactionExecutionListener existing = new TransactionExecutionListener() {
		};
		this.manager.setTransactionExecutionListeners(List.of(existing));
		this.binding.register(this.manager);
		assertThat(this.manager.getTransactionExecutionListeners()).startsWith(existing, this.binding);
	}

}
