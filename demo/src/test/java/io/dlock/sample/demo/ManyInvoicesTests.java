package io.dlock.sample.demo;

import java.lang.management.ManagementFactory;
import java.util.List;

import com.sun.management.ThreadMXBean;
import io.dlock.sample.AccountService;
import io.dlock.sample.Invoice;
import io.dlock.sample.InvoiceRepository;
import io.dlock.sample.LockEventRecorder;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.jdbc.core.JdbcTemplate;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests the queries of the demo and the sample with 50,000 invoices. A quadratic query
 * exceeds the database's timeout. H2 would hide it by reusing the result of a subquery,
 * which it cannot do while other instances are writing, so that is disabled.
 */
@Tag("slow")
@Tag("starters")
@SpringBootTest(
		classes = { EmptyApplication.class, DemoController.class, Faults.class, DlockSwitch.class,
				PausingInvoicePrinter.class, AccountService.class, InvoiceRepository.class,
				IndexedInvoiceRepository.class, LockEventRecorder.class },
		properties = { "dlock.store=memory",
				"spring.datasource.url=jdbc:h2:mem:many;QUERY_TIMEOUT=30000;OPTIMIZE_REUSE_RESULTS=0" })
class ManyInvoicesTests {

	@AfterEach
	void reset(@Autowired JdbcTemplate jdbc) {
		jdbc.execute("SET REFERENTIAL_INTEGRITY FALSE");
		List.of("outbox", "demo_waiting", "demo_duplicate", "invoice")
			.forEach((table) -> jdbc.execute("TRUNCATE TABLE " + table));
		jdbc.execute("SET REFERENTIAL_INTEGRITY TRUE");
	}

	@Test
	void pollsCostTheSameAfterDayAsAfterMinute(@Autowired JdbcTemplate jdbc, @Autowired DemoController controller,
			@Autowired InvoiceRepository invoices) {
		Runnable polls = () -> {
			controller.state();
			invoices.findOpen(20);
		};
		sendTwice(jdbc, 30);
		long afterMinute = measureAllocation(polls);
		sendTwice(jdbc, 43_200);
		assertThat(measureAllocation(polls)).isLessThan(2 * afterMinute);
		jdbc.update("INSERT INTO invoice (customer, amount) SELECT 'Bakery', 10 FROM SYSTEM_RANGE(1, 10000)");
		assertThat(measureAllocation(polls)).as("with a backlog").isLessThan(2 * afterMinute);
	}

	private static void sendTwice(JdbcTemplate jdbc, int count) {
		jdbc.update("INSERT INTO invoice (customer, amount) SELECT 'Bakery', 10 FROM SYSTEM_RANGE(1, ?)", count);
		jdbc.update("INSERT INTO outbox (invoice, sender) SELECT invoice, 'a' FROM demo_waiting, SYSTEM_RANGE(1, 2)");
	}

	/**
	 * Returns the bytes that a task allocates once it is warm. H2 runs on this thread and
	 * allocates for each row that it reads, and unlike time, that does not vary with
	 * load.
	 */
	private static long measureAllocation(Runnable task) {
		ThreadMXBean threads = ManagementFactory.getPlatformMXBean(ThreadMXBean.class);
		task.run();
		long before = threads.getCurrentThreadAllocatedBytes();
		task.run();
		return threads.getCurrentThreadAllocatedBytes() - before;
	}

	@Test
	void oldDuplicatesAndOpenInvoicesAreFound(@Autowired JdbcTemplate jdbc, @Autowired DemoController controller,
			@Autowired InvoiceRepository invoices, @Autowired List<InvoiceRepository> repositories,
			@Autowired AccountService accounts) throws InterruptedException {
		Invoice duplicated = invoices.create("Hotel", 1);
		invoices.send(duplicated, 1L);
		invoices.send(duplicated, null);
		Invoice open = invoices.create("Hotel", 2);
		jdbc.update("INSERT INTO invoice (customer, amount) SELECT 'Bakery', 10 FROM SYSTEM_RANGE(1, 45000)");
		jdbc.update("INSERT INTO outbox (invoice, sender, token) SELECT id, 'a', 1 FROM invoice WHERE id > ?",
				open.id());
		jdbc.update("INSERT INTO invoice (customer, amount) SELECT 'Bakery', 10 FROM SYSTEM_RANGE(1, 4999)");

		assertThat(repositories).hasSize(2)
			.allSatisfy((repository) -> assertThat(repository.findOpen(10_000)).hasSize(5000).startsWith(open));
		assertThat(controller.state().waiting()).isEqualTo(5000);
		accounts.charge(open);
		accounts.charge(open);
		DemoController.State state = controller.state();
		assertThat(state.waiting()).isEqualTo(4999);
		assertThat(state.invoices()).hasSize(12);
		assertThat(state.duplicatesWithDlock()).isZero();
		assertThat(state.duplicatesWithoutDlock()).isOne();
	}

}
