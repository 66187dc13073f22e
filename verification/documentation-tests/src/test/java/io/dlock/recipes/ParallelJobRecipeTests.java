package io.dlock.recipes;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

import io.dlock.context.CurrentJob;
import io.dlock.testing.DatabaseServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests {@link ParallelInvoices} on two instances that share a database.
 */
@Tag("slow")
class ParallelJobRecipeTests {

	private final List<Integer> attempts = new CopyOnWriteArrayList<>();

	private final CompletableFuture<Void> instancesStarted = new CompletableFuture<>();

	private final CompletableFuture<Void> slowItemStarted = new CompletableFuture<>();

	private final CompletableFuture<Void> retryStarted = new CompletableFuture<>();

	@Test
	void retryAfterFailedItemCommitsNoRowTwice() {
		try (DatabaseServer database = DatabaseServer.start()) {
			database.execute("create table orders (id bigint)", "create table invoice (id bigint)",
					"insert into orders values (1), (2), (3), (4), (5), (6)");
			try (ConfigurableApplicationContext first = start(database);
					ConfigurableApplicationContext second = start(database)) {
				this.instancesStarted.complete(null);
				await().until(() -> database.queryForInt("select count(distinct id) from invoice") == 6);
			}
			assertThat(this.attempts).containsExactly(1, 2);
			assertThat(database.queryForInt("select count(*) from invoice")).isEqualTo(6);
		}
	}

	private ConfigurableApplicationContext start(DatabaseServer database) {
		return new SpringApplicationBuilder(JobRecipeTests.Application.class, ParallelInvoices.class)
			.web(WebApplicationType.NONE)
			.initializers((GenericApplicationContext context) -> {
				context.registerBean(FlakyInvoices.class, () -> new FlakyInvoices(context.getBean(JdbcClient.class)));
				context.registerBean(ExecutorService.class, () -> Executors.newFixedThreadPool(2),
						(definition) -> definition.setDestroyMethodName("shutdown"));
			})
			.properties(database.properties(true).toArray(String[]::new))
			.run("--spring.config.name=none", "--spring.sql.init.mode=never");
	}

	/** Order 2 fails once, when 1 has committed, 3 is running and the rest are queued. */
	class FlakyInvoices implements ParallelInvoices.Invoices {

		private final JdbcClient jdbc;

		FlakyInvoices(JdbcClient jdbc) {
			this.jdbc = jdbc;
		}

		@Override
		public List<Long> findUninvoicedOrders() {
			instancesStarted.join();
			List<Long> orders = this.jdbc
				.sql("select id from orders where id not in (select id from invoice) order by id")
				.query(Long.class)
				.list();
			attempts.add(CurrentJob.attempt());
			if (CurrentJob.attempt() > 1) {
				retryStarted.complete(null);
			}
			return orders;
		}

		@Override
		@Transactional
		public void create(long orderId) {
			this.jdbc.sql("insert into invoice values (?)").param(orderId).update();
			if (orderId == 2 && attempts.size() == 1) {
				slowItemStarted.join();
				throw new IllegalStateException("The tax service is unavailable");
			}
			if (orderId > 2) {
				slowItemStarted.complete(null);
				// Outlasts the retry delay, so that a premature retry would overlap.
				retryStarted.completeOnTimeout(null, 3, TimeUnit.SECONDS).join();
			}
		}

	}

}
