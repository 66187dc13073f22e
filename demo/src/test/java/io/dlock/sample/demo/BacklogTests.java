package io.dlock.sample.demo;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import javax.sql.DataSource;

import io.dlock.sample.AccountService;
import io.dlock.sample.Invoice;
import io.dlock.sample.InvoiceRepository;
import io.dlock.sample.LockEventRecorder;
import io.dlock.test.TestLocks;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import tools.jackson.databind.json.JsonMapper;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.jdbc.core.simple.JdbcClient;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests the counts and the switch of the demo after a bulk insert of invoices.
 */
@SpringBootTest(classes = { EmptyApplication.class, DemoController.class, Faults.class, DlockSwitch.class,
		PausingInvoicePrinter.class, AccountService.class, IndexedInvoiceRepository.class, LockEventRecorder.class },
		properties = { "dlock.store=memory", "spring.datasource.url=jdbc:h2:mem:backlog;LOCK_TIMEOUT=60000" })
@Tag("slow")
@Tag("starters")
class BacklogTests {

	private static final String INSERT_INVOICES = "INSERT INTO invoice (customer, amount) SELECT 'Hotel', 1 FROM SYSTEM_RANGE(1, 2000)";

	@Autowired
	private JdbcClient jdbc;

	@Autowired
	private DemoController controller;

	@AfterEach
	void reset() {
		this.controller.setDlockEnabled(true);
		this.jdbc.sql("DELETE FROM outbox; DELETE FROM invoice").update();
	}

	@Test
	void countsIncludeBulkInsertThatCommitsAfterLaterInvoice(@Autowired DataSource dataSource,
			@Autowired InvoiceRepository invoices) throws SQLException {
		try (Connection connection = dataSource.getConnection(); Statement bulk = connection.createStatement()) {
			connection.setAutoCommit(false);
			bulk.execute(INSERT_INVOICES);
			bulk.execute("INSERT INTO outbox (invoice, sender) SELECT id, 'a' FROM invoice, SYSTEM_RANGE(1, 2)");
			invoices.create("Bakery", 1);
			assertThat(this.controller.state().duplicatesWithoutDlock()).isZero();
			connection.commit();
		}
		assertThat(this.controller.state().duplicatesWithoutDlock()).isEqualTo(2000);
	}

	@ParameterizedTest
	@CsvSource({ "true, 1", "false, 0" })
	void concurrentDeliveryIsDuplicateOnlyIfFirstOneCommits(boolean commit, int duplicates,
			@Autowired DataSource dataSource, @Autowired InvoiceRepository invoices) throws SQLException {
		Invoice invoice = invoices.create("Bakery", 1);
		try (Connection connection = dataSource.getConnection(); Statement first = connection.createStatement()) {
			connection.setAutoCommit(false);
			first.execute("INSERT INTO outbox (invoice, sender, token) SELECT id, 'a', 1 FROM invoice");
			CompletableFuture<Void> second = CompletableFuture.runAsync(() -> invoices.send(invoice, 2L),
					Thread::startVirtualThread);
			await().until(() -> this.jdbc.sql("SELECT COUNT(blocker_id) > 0 FROM information_schema.sessions")
				.query(Boolean.class)
				.single());
			first.execute(commit ? "COMMIT" : "ROLLBACK");
			second.join();
		}
		assertThat(this.controller.state().duplicatesWithDlock()).isEqualTo(duplicates);
		assertThat(this.controller.state().duplicatesWithoutDlock()).isZero();
		assertThat(this.controller.state().waiting()).isZero();
	}

	@Test
	void tableShowsInvoicesThatAreBeingSent(@Autowired InvoiceRepository invoices) {
		this.jdbc.sql(INSERT_INVOICES).update();
		List<Invoice> oldest = invoices.findOpen(21);
		oldest.subList(0, 20).forEach((invoice) -> invoices.send(invoice, 1L));
		DemoController.State state = this.controller.state();
		assertThat(state.invoices()).extracting(DemoController.VisibleInvoice::id)
			.contains(oldest.get(19).id(), oldest.get(20).id());
		assertThat(state.deliveries()).hasSize(6);
	}

	@Test
	void responseDoesNotGrowWithBacklog(@Autowired JsonMapper json) {
		this.jdbc.sql(INSERT_INVOICES).update();
		assertThat(json.writeValueAsString(this.controller.state()).length()).isLessThan(10_000);
	}

	@Test
	void switchActsWhileAnotherInstanceWorksThroughBacklog(@Autowired TestLocks locks) {
		this.jdbc.sql(INSERT_INVOICES).update();
		locks.holdElsewhere("billing-invoices");
		this.controller.setDlockEnabled(false);
		await().until(() -> countDeliveries() > 1);
		this.controller.setDlockEnabled(true);
		// One delivery may have passed the switch already.
		int limit = countDeliveries() + 1;
		await().during(Duration.ofSeconds(1)).until(() -> countDeliveries() <= limit);
	}

	private int countDeliveries() {
		return this.jdbc.sql("SELECT COUNT(*) FROM outbox").query(Integer.class).single();
	}

}
