package io.dlock.sample.demo;

import java.sql.Connection;
import java.util.Collections;
import java.util.concurrent.Callable;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

import io.dlock.sample.AccountService;
import io.dlock.sample.Invoice;
import io.dlock.sample.InvoicePrinter;
import io.dlock.sample.InvoiceRepository;
import io.dlock.testing.DatabaseServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.io.ClassPathResource;
import org.springframework.jdbc.datasource.init.ScriptUtils;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

/**
 * Tests for the sample's database profiles. They are in this module because the sample
 * must not depend on the fixtures.
 */
@Tag("slow")
@Tag("starters")
class SharedDatabaseTests {

	@ParameterizedTest
	@CsvSource({ "postgres, postgresql", "mariadb, mariadb" })
	void instancesShareInvoicesAndKeepThemAfterRestart(String server, String profile) throws Exception {
		try (DatabaseServer database = DatabaseServer.start(server)) {
			assumeFalse(database.url().startsWith("jdbc:h2"), DatabaseServer.NO_POSTGRES);
			try (ConfigurableApplicationContext first = startInstance(database, profile);
					ConfigurableApplicationContext second = startInstance(database, profile)) {
				Invoice invoice = first.getBean(InvoiceRepository.class).create("Hotel", 100);
				assertThat(second.getBean(InvoiceRepository.class).findOpen(10)).containsExactly(invoice);
				second.getBean(AccountService.class).charge(invoice);
				first.getBean(AccountService.class).charge(invoice);
			}
			try (ConfigurableApplicationContext restarted = startInstance(database, profile)) {
				Invoice invoice = restarted.getBean(InvoiceRepository.class).create("Hotel", 20);
				restarted.getBean(AccountService.class).charge(invoice);
			}
			assertThat(database.queryForInt("SELECT balance FROM account WHERE customer = 'Hotel'")).isEqualTo(120);
		}
	}

	@ParameterizedTest
	@CsvSource({ "postgres, postgresql", "mariadb, mariadb" })
	void instancesCanCreateSchemaConcurrently(String server, String profile) throws Exception {
		int instances = 4;
		ExecutorService executor = Executors.newFixedThreadPool(instances);
		try (DatabaseServer database = DatabaseServer.start(server)) {
			assumeFalse(database.url().startsWith("jdbc:h2"), DatabaseServer.NO_POSTGRES);
			CyclicBarrier connected = new CyclicBarrier(instances);
			Callable<Boolean> createSchema = () -> {
				try (Connection connection = database.connect()) {
					connected.await();
					ScriptUtils.executeSqlScript(connection, new ClassPathResource("schema-" + profile + ".sql"));
					return true;
				}
			};
			for (Future<Boolean> result : executor.invokeAll(Collections.nCopies(instances, createSchema))) {
				result.get();
			}
			assertThat(database.queryForInt("SELECT COUNT(*) FROM account")).isEqualTo(6);
		}
		finally {
			executor.shutdownNow();
		}
	}

	/** Reads only the sample's configuration, and keeps the locks in the database. */
	private static ConfigurableApplicationContext startInstance(DatabaseServer database, String profile) {
		return new SpringApplicationBuilder(EmptyApplication.class, AccountService.class, InvoiceRepository.class,
				InvoicePrinter.class)
			.web(WebApplicationType.NONE)
			.profiles(profile)
			.run("--spring.config.location=classpath:application.yml", "--spring.datasource.url=" + database.url(),
					"--spring.datasource.username=dlock", "--dlock.store=jdbc");
	}

}
