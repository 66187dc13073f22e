package io.dlock.documentation;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;

import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.StaleLockException;
import io.dlock.recipes.LockDataSourceConfiguration;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.ThreadPerTask;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;

import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

/**
 * Tests the documented configuration for PgBouncer in transaction mode on two instances.
 */
@Tag("slow")
@EnabledIf(value = "io.dlock.testing.DatabaseServer#hasPgBouncer", disabledReason = "PgBouncer is not installed")
class PgBouncerRecipeTests {

	/** PgBouncer's default, which the default pools of two instances fill exactly. */
	private static final int PROXY_POOL_SIZE = 20;

	@AutoClose
	private static ConfigurableApplicationContext first;

	@AutoClose
	private static ConfigurableApplicationContext second;

	@AutoClose
	private static DatabaseServer server;

	@BeforeAll
	static void start() {
		server = DatabaseServer.start("postgres");
		assumeTrue(server.url().contains("postgresql"), DatabaseServer.NO_POSTGRES);
		server.execute("CREATE DATABASE shop");
		int proxy = server
			.startPgBouncer(snippet("ini").replace("db.example.com port=5432", "127.0.0.1 port=" + server.port()));
		String properties = snippet("properties").replace("pgbouncer.example.com:6432", "127.0.0.1:" + proxy);
		first = startInstance(properties);
		second = startInstance(properties);
		jdbc(first).execute("CREATE TABLE account AS SELECT id, 0 AS balance FROM generate_series(1, 2) id");
	}

	private static String snippet(String language) {
		return Documentation.snippet(language, "pgbouncer");
	}

	private static ConfigurableApplicationContext startInstance(String documented) {
		Stream<String> others = Stream.of("spring.config.name=none", "spring.datasource.username=dlock",
				"spring.datasource.password=secret", "dlock.store=jdbc");
		return new SpringApplicationBuilder(EmptyApplication.class, LockDataSourceConfiguration.class)
			.web(WebApplicationType.NONE)
			.run(Stream.concat(documented.lines(), others).map((property) -> "--" + property).toArray(String[]::new));
	}

	@Test
	void locksWorkWhileTransactionsOccupyTheProxyPool() throws InterruptedException {
		List<CompletableFuture<Void>> deposits;
		try (Lease blocking = locks(first).obtain("account:1").acquire()) {
			deposits = IntStream.range(0, PROXY_POOL_SIZE)
				.mapToObj((i) -> (i % 2 == 0) ? first : second)
				.map((instance) -> CompletableFuture.runAsync(() -> lockAndDepositInTransaction(instance),
						ThreadPerTask.EXECUTOR))
				.toList();
			await().until(() -> server.queryForInt(
					"SELECT count(*) FROM pg_stat_activity WHERE state = 'idle in transaction'") == PROXY_POOL_SIZE);
			assertThat(locks(second).obtain("other").tryCall(() -> true)).isPresent();
			blocking.assertHeld();
		}
		deposits.forEach(CompletableFuture::join);
		assertThat(balance(first, 1)).isEqualTo(PROXY_POOL_SIZE);
	}

	private static void lockAndDepositInTransaction(ApplicationContext instance) {
		inTransaction(instance, () -> {
			balance(instance, 1); // Occupies a server connection.
			locks(instance).obtain("account:1").run(() -> setBalance(instance, 1, balance(instance, 1) + 1));
		});
	}

	/** The first holder does not notice the takeover until its next renewal. */
	@Test
	void staleHolderCannotCommitAfterTheNextHolder() {
		Runnable staleDeposit = () -> {
			int balance = balance(first, 2);
			CompletableFuture.runAsync(PgBouncerRecipeTests::takeOverAndDeposit, ThreadPerTask.EXECUTOR).join();
			setBalance(first, 2, balance + 1);
		};
		assertThatExceptionOfType(StaleLockException.class)
			.isThrownBy(() -> locks(first).obtain("account:2").run(() -> inTransaction(first, staleDeposit)));
		assertThat(balance(first, 2)).isEqualTo(100);
	}

	private static void takeOverAndDeposit() {
		jdbc(second).update("DELETE FROM dlock_locks WHERE name = 'account:2'");
		locks(second).obtain("account:2")
			.run(() -> inTransaction(second, () -> setBalance(second, 2, balance(second, 2) + 100)));
	}

	private static void inTransaction(ApplicationContext instance, Runnable work) {
		instance.getBean(TransactionTemplate.class).executeWithoutResult((status) -> work.run());
	}

	private static int balance(ApplicationContext instance, int id) {
		return jdbc(instance).queryForObject("SELECT balance FROM account WHERE id = ?", Integer.class, id);
	}

	private static void setBalance(ApplicationContext instance, int id, int balance) {
		jdbc(instance).update("UPDATE account SET balance = ? WHERE id = ?", balance, id);
	}

	private static LockRegistry locks(ApplicationContext instance) {
		return instance.getBean(LockRegistry.class);
	}

	private static JdbcTemplate jdbc(ApplicationContext instance) {
		return instance.getBean(JdbcTemplate.class);
	}

}
