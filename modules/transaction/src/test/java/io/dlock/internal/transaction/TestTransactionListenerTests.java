package io.dlock.internal.transaction;

import java.time.Duration;
import java.util.List;

import io.dlock.LockRegistry;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.core.RegistrySettings;
import io.dlock.internal.store.memory.InMemoryLockStore;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;
import org.springframework.test.context.transaction.TestTransaction;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link TestTransactionListener}.
 */
@SpringJUnitConfig
@Transactional
class TestTransactionListenerTests {

	@Autowired
	private LockRegistry locks;

	@Test
	void lockDoesNotJoinTestTransaction() {
		assertLockIsReleasedImmediately();
	}

	private void assertLockIsReleasedImmediately() {
		assertThat(TestTransaction.isActive()).isTrue();
		this.locks.obtain("coupon").call(() -> "redeemed");
		assertThat(this.locks.holder("coupon")).isEmpty();
	}

	@Nested
	class InNestedClass {

		@Test
		void lockDoesNotJoinTestTransaction() {
			assertLockIsReleasedImmediately();
		}

	}

	@Configuration(proxyBeanMethods = false)
	static class Application {

		@Bean
		SpringTransactionBinding binding() {
			return TestBindings.create(List::of, Duration.ofMinutes(1));
		}

		@Bean
		JdbcTransactionManager transactionManager(SpringTransactionBinding binding) {
			JdbcTransactionManager manager = new JdbcTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:"));
			binding.register(manager, "manager");
			return manager;
		}

		@Bean(initMethod = "start")
		DefaultLockRegistry locks(SpringTransactionBinding binding) {
			DefaultLockRegistry locks = new DefaultLockRegistry(new InMemoryLockStore(System::nanoTime),
					new RegistrySettings("test", Duration.ofSeconds(10), Duration.ofSeconds(30)), List.of());
			locks.setTransactionBinding(binding);
			return locks;
		}

		@Bean
		AutoCloseable shutdown(DefaultLockRegistry locks) {
			return () -> locks.stop(Duration.ZERO, Duration.ofSeconds(5));
		}

	}

}
