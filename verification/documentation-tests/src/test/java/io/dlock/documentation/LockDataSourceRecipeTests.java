package io.dlock.documentation;

import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

import io.dlock.LockRegistry;
import io.dlock.StaleLockException;
import io.dlock.recipes.LockDataSourceConfiguration;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.ThreadPerTask;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests the documented {@code lockDataSource} bean and its properties on two instances.
 */
class LockDataSourceRecipeTests {

	@AutoClose
	private static final DatabaseServer server = DatabaseServer.start("postgres");

	/** The first holder does not notice the takeover until its next renewal. */
	@Test
	void staleHolderCannotCommitAfterTheNextHolder() {
		server.execute("CREATE TABLE account (balance INT)", "INSERT INTO account VALUES (0)");
		try (ConfigurableApplicationContext first = startInstance();
				ConfigurableApplicationContext second = startInstance()) {
			Runnable takeOver = () -> {
				server.execute("DELETE FROM dlock_locks");
				CompletableFuture.runAsync(() -> deposit(second, 100, () -> {
				}), ThreadPerTask.EXECUTOR).join();
			};
			assertThatExceptionOfType(StaleLockException.class).isThrownBy(() -> deposit(first, 1, takeOver));
		}
		assertThat(server.queryForInt("SELECT balance FROM account")).isEqualTo(100);
	}

	/** The long TTL keeps a renewal from detecting the takeover before the fence does. */
	private static ConfigurableApplicationContext startInstance() {
		String documented = Documentation.snippet("properties", "lockDataSource")
			.replace("jdbc:postgresql://db.example.com:5432/shop", server.url());
		Stream<String> others = Stream.of("spring.config.name=none", "spring.datasource.url=" + server.url(),
				"spring.datasource.username=dlock", "spring.datasource.password=", "DB_USERNAME=dlock", "DB_PASSWORD=",
				"dlock.store=jdbc", "dlock.ttl=1h");
		return new SpringApplicationBuilder(EmptyApplication.class, LockDataSourceConfiguration.class)
			.web(WebApplicationType.NONE)
			.run(Stream.concat(documented.lines(), others).map((property) -> "--" + property).toArray(String[]::new));
	}

	private static void deposit(ApplicationContext instance, int amount, Runnable beforeWrite) {
		JdbcTemplate jdbc = instance.getBean(JdbcTemplate.class);
		TransactionTemplate transactions = instance.getBean(TransactionTemplate.class);
		instance.getBean(LockRegistry.class).obtain("account").run(() -> transactions.executeWithoutResult((status) -> {
			int balance = jdbc.queryForObject("SELECT balance FROM account", Integer.class);
			beforeWrite.run();
			jdbc.update("UPDATE account SET balance = ?", balance + amount);
		}));
	}

}
