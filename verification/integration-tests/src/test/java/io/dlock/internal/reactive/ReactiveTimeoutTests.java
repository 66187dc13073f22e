package io.dlock.internal.reactive;

import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

import io.dlock.annotation.WithLock;
import io.dlock.testing.ProjectFiles;
import io.dlock.testing.RedisServer;
import io.dlock.testing.application.TestApplications;
import io.r2dbc.h2.CloseableConnectionFactory;
import io.r2dbc.h2.H2ConnectionFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.test.scheduler.VirtualTimeScheduler;

import org.springframework.context.annotation.Bean;
import org.springframework.r2dbc.connection.R2dbcTransactionManager;
import org.springframework.r2dbc.core.DatabaseClient;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;
import static org.awaitility.Awaitility.await;

/**
 * Tests the first example of {@code docs/reactive.md} with an R2DBC transaction.
 */
class ReactiveTimeoutTests {

	@RegisterExtension
	final TestApplications instances = new TestApplications();

	@Test
	void timeoutBetweenTwoWritesRollsBack() throws IOException {
		assertThatGuideShowsTestedMethod();
		Store store = this.instances.registerBean(this.instances.closeAfterTest(new Store()));
		RedisServer redis = this.instances.redis();
		Payments first = this.instances.start("a", redis, Application.class).bean(Payments.class);
		Payments second = this.instances.start("b", redis, Application.class).bean(Payments.class);
		VirtualTimeScheduler time = VirtualTimeScheduler.getOrSet();
		try {
			CompletableFuture<Receipt> payment = first.pay(new Order(42)).toFuture();
			await("the debit").until(() -> store.approval.currentSubscriberCount() == 1);
			time.advanceTimeBy(Duration.ofSeconds(10));
			assertThatException().isThrownBy(payment::get).withCauseInstanceOf(TimeoutException.class);
		}
		finally {
			VirtualTimeScheduler.reset();
		}
		assertThat(store.balances()).containsExactly(100, 100);

		store.approval.tryEmitEmpty().orThrow();
		second.pay(new Order(42)).block();
		assertThat(store.balances()).containsExactly(90, 110);
	}

	private static void assertThatGuideShowsTestedMethod() throws IOException {
		String guide = Files.readString(ProjectFiles.resolve("docs/reactive.md"));
		Matcher example = Pattern.compile("(?s)```java(.*?)```").matcher(guide);
		assertThat(example.find()).isTrue();
		String source = "verification/integration-tests/src/test/java/"
				+ ReactiveTimeoutTests.class.getName().replace('.', '/') + ".java";
		assertThat(ProjectFiles.resolve(source)).content()
			.withFailMessage("Payments.pay differs from the first example of docs/reactive.md:%s", example.group(1))
			.containsIgnoringWhitespaces(example.group(1));
	}

	@EnableTransactionManagement
	static class Application {

		@Bean
		R2dbcTransactionManager transactionManager(Store store) {
			return new R2dbcTransactionManager(store.database);
		}

		@Bean
		Payments payments(Store store) {
			return new Payments(store);
		}

	}

	static class Payments {

		private final Store store;

		Payments(Store store) {
			this.store = store;
		}

		@WithLock("order:#{#order.id()}")
		@Transactional(rollbackFor = Exception.class)
		public Mono<Receipt> pay(Order order) {
			return store.payLater(order).timeout(Duration.ofSeconds(10));
		}

	}

	static class Store implements AutoCloseable {

		private final CloseableConnectionFactory database = H2ConnectionFactory.inMemory(UUID.randomUUID().toString());

		private final DatabaseClient client = DatabaseClient.create(this.database);

		/** Stands in for a remote call between the debit and the credit. */
		private final Sinks.Empty<Void> approval = Sinks.empty();

		Store() {
			execute("CREATE TABLE account (id INT, balance INT) AS VALUES (1, 100), (2, 100)").block();
		}

		Mono<Receipt> payLater(Order order) {
			return execute("UPDATE account SET balance = balance - 10 WHERE id = 1").then(this.approval.asMono())
				.then(execute("UPDATE account SET balance = balance + 10 WHERE id = 2"))
				.thenReturn(new Receipt(order.id()));
		}

		List<Integer> balances() {
			return this.client.sql("SELECT balance FROM account ORDER BY id")
				.mapValue(Integer.class)
				.all()
				.toStream()
				.toList();
		}

		private Mono<Void> execute(String sql) {
			return this.client.sql(sql).then();
		}

		@Override
		public void close() {
			this.database.close().block();
		}

	}

	record Order(long id) {
	}

	record Receipt(long id) {
	}

}
