package io.dlock.internal.transaction;

import java.time.Duration;
import java.util.List;

import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import io.dlock.internal.aop.AopTestContext;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Primary;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.event.TransactionalEventListener;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests the warning about a locked method that joins a completed transaction.
 */
@ExtendWith(OutputCaptureExtension.class)
class CompletedTransactionWarningTests {

	private static final String WARNING = "joined a transaction that had already completed";

	private final AopTestContext context = new AopTestContext();

	private Seats seats;

	private boolean finished;

	@BeforeEach
	void start() {
		this.seats = this.context.start(Seats.class, Application.class, TransactionManagerPostProcessor.class);
		this.context.locks.registry().setTransactionBinding(this.context.beans.getBean(SpringTransactionBinding.class));
	}

	@AfterEach
	void close() {
		this.context.close();
	}

	@Test
	void eachMethodThatListenerCallsIsReportedOnce(CapturedOutput output) {
		Runnable event = () -> {
			this.seats.book();
			this.seats.book();
			this.seats.nested();
		};
		this.seats.inNewTransaction(() -> this.context.beans.publishEvent(event));
		assertThat(output).containsOnlyOnce("Seats.book' " + WARNING)
			.containsOnlyOnce("Seats.nested' " + WARNING)
			.contains("REQUIRES_NEW");
	}

	@ParameterizedTest
	@EnumSource
	void methodIsReportedOnlyAfterCompletion(Position position, CapturedOutput output) {
		this.seats.inNewTransaction(() -> position.run(this.seats::book));
		assertThat(output.getAll().contains(WARNING)).isEqualTo(position.followsCompletion());
	}

	@Test
	void methodIsReportedIfItsCallerHasJoinedFirst(CapturedOutput output) {
		this.seats.inNewTransaction(() -> Position.AFTER_COMPLETION.run(() -> this.seats.unlocked(this.seats::book)));
		assertThat(output).containsOnlyOnce(WARNING);
	}

	@ParameterizedTest
	@EnumSource(names = { "AFTER_COMMIT", "AFTER_COMPLETION" })
	void otherMethodsAreNotReported(Position position, CapturedOutput output) {
		this.seats.inNewTransaction(() -> position.run(() -> {
			this.seats.unlocked(this.seats::withoutTransaction);
			this.seats.withoutTransaction();
			this.seats.readOnly();
			this.seats.requiresNew();
			this.seats.notSupported(this.seats::book);
			this.seats.inNewTransaction(this.seats::book);
			this.seats.inOtherDatabase();
			this.seats.withPermit();
			this.finished = true;
		}));
		this.seats.unlocked(this.seats::book);
		assertThat(this.finished).isTrue();
		assertThat(output).doesNotContain(WARNING);
	}

	static class Seats {

		@TransactionalEventListener
		void on(Runnable event) {
			event.run();
		}

		@Transactional
		void unlocked(Runnable work) {
			work.run();
		}

		@Transactional(propagation = Propagation.REQUIRES_NEW)
		void inNewTransaction(Runnable work) {
			work.run();
		}

		@WithLock("seat")
		@Transactional
		void book() {
		}

		@WithLock("seat")
		@Transactional(propagation = Propagation.NESTED)
		void nested() {
		}

		@WithLock("seat")
		void withoutTransaction() {
		}

		@WithLock("seat")
		@Transactional(readOnly = true)
		void readOnly() {
		}

		@WithLock("seat")
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		void requiresNew() {
		}

		@WithLock("seat")
		@Transactional(propagation = Propagation.NOT_SUPPORTED)
		void notSupported(Runnable work) {
			work.run();
		}

		@WithLock("seat")
		@Transactional("archive")
		void inOtherDatabase() {
		}

		@WithPermit(key = "printer", permits = "2")
		@Transactional
		void withPermit() {
		}

	}

	@Configuration(proxyBeanMethods = false)
	@EnableTransactionManagement
	static class Application {

		@Bean
		SpringTransactionBinding binding() {
			return TestBindings.create(List::of, Duration.ofHours(1));
		}

		@Bean
		@Primary
		JdbcTransactionManager transactionManager() {
			return new JdbcTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:"));
		}

		@Bean
		JdbcTransactionManager archive() {
			return new JdbcTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:"));
		}

	}

}
