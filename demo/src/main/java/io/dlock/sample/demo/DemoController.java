package io.dlock.sample.demo;

import java.util.List;

import io.dlock.LockRegistry;
import io.dlock.StaleLockException;
import io.dlock.sample.AccountService;
import io.dlock.sample.Invoice;
import io.dlock.sample.InvoiceRepository;
import io.dlock.sample.LockEventRecorder;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.core.env.Environment;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.web.bind.annotation.CrossOrigin;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

/**
 * Provides the state and the actions of the demo page. The page polls every instance, so
 * it keeps working when the instance that served it is killed.
 */
@RestController
@CrossOrigin
class DemoController {

	/** Enough to keep an invoice visible until a paused instance tries to commit it. */
	private static final int VISIBLE_INVOICES = 12;

	/**
	 * An invoice is not sent again after this many later ones, which take half an hour.
	 */
	private static final int UNSETTLED_INVOICES = 1000;

	/** One account per instance, so that a pause never waits for a paused instance. */
	private static final List<String> PAUSE_CUSTOMERS = List.of("Cafe", "Dentist", "Tailor");

	private final JdbcClient jdbc;

	private final LockRegistry locks;

	private final DlockSwitch dlockSwitch;

	private final InvoiceRepository invoices;

	private final AccountService accounts;

	private final PausingInvoicePrinter printer;

	private final LockEventRecorder events;

	private final String instanceName;

	private final String store;

	private final List<Integer> ports;

	private final boolean sentinel;

	/** The invoices that have all been sent, which later polls do not read again. */
	private volatile Duplicates settled = new Duplicates(0, 0, 0);

	DemoController(JdbcClient jdbc, LockRegistry locks, DlockSwitch dlockSwitch, InvoiceRepository invoices,
			AccountService accounts, PausingInvoicePrinter printer, LockEventRecorder events,
			@Value("${dlock.instance-id}") String instanceName, @Value("${demo.store:${dlock.store}}") String store,
			@Value("${demo.ports:${server.port:8080}}") List<Integer> ports, Environment environment) {
		this.jdbc = jdbc;
		this.locks = locks;
		this.dlockSwitch = dlockSwitch;
		this.invoices = invoices;
		this.accounts = accounts;
		this.printer = printer;
		this.events = events;
		this.instanceName = instanceName;
		this.store = store;
		this.ports = ports;
		this.sentinel = environment.containsProperty(DemoStore.SENTINEL_PORTS);
	}

	@GetMapping("/demo")
	State state() {
		boolean leader = this.locks.joinElection("billing-imports").isLeader();
		Duplicates settled = this.settled;
		List<Invoice> latest = findLatestInvoices(settled.lastInvoice());
		List<WaitingInvoice> waiting = findWaitingInvoices(settled.lastInvoice());
		Duplicates duplicates = countDuplicates(settled, Long.MAX_VALUE);
		long lastOld = latest.isEmpty() ? 0 : latest.get(0).id() - UNSETTLED_INVOICES;
		long lastSettled = waiting.stream().mapToLong((invoice) -> invoice.id() - 1).reduce(lastOld, Math::min);
		if (lastSettled > settled.lastInvoice()) {
			this.settled = countDuplicates(settled, lastSettled);
		}
		return new State(this.ports, this.store, this.sentinel, this.dlockSwitch.isEnabled(), leader,
				duplicates.locked(), duplicates.total() - duplicates.locked(), latest, findDeliveries(latest), waiting,
				this.events.getEntries());
	}

	private List<Invoice> findLatestInvoices(long after) {
		return this.jdbc.sql("SELECT * FROM invoice WHERE id > ? ORDER BY id DESC LIMIT ?")
			.params(after, VISIBLE_INVOICES)
			.query(Invoice.class)
			.list();
	}

	private List<WaitingInvoice> findWaitingInvoices(long after) {
		String sql = """
				SELECT i.id, DATEDIFF(MILLISECOND, created_at, CURRENT_TIMESTAMP) AS delay_millis
				FROM invoice i LEFT JOIN outbox o ON o.invoice = i.id WHERE i.id > ? AND o.invoice IS NULL""";
		return this.jdbc.sql(sql).param(after).query(WaitingInvoice.class).list();
	}

	private List<Delivery> findDeliveries(List<Invoice> invoices) {
		long oldest = invoices.stream().mapToLong(Invoice::id).min().orElse(0);
		String sql = """
				SELECT o.id, o.invoice, sender, FALSE AS rejected, token IS NOT NULL AS locked,
					DATEDIFF(MILLISECOND, created_at, sent_at) AS delay_millis
				FROM outbox o LEFT JOIN invoice i ON i.id = o.invoice WHERE o.invoice >= ?
				UNION ALL SELECT NULL, invoice, sender, TRUE, TRUE, 0 FROM demo_rejected ORDER BY 1""";
		return this.jdbc.sql(sql).param(oldest).query(Delivery.class).list();
	}

	/**
	 * Counts the deliveries of invoices that had already been sent. A second delivery
	 * under a lock counts against dlock, even if the invoice was also sent without one.
	 */
	private Duplicates countDuplicates(Duplicates earlier, long lastInvoice) {
		String sql = """
				SELECT COUNT(*) - COUNT(DISTINCT invoice) AS total,
					COUNT(token) - COUNT(DISTINCT invoice) FILTER (WHERE token IS NOT NULL) AS locked
				FROM outbox WHERE invoice > ? AND invoice <= ?""";
		return this.jdbc.sql(sql)
			.params(earlier.lastInvoice(), lastInvoice)
			.query((row, index) -> new Duplicates(lastInvoice, earlier.total() + row.getInt("total"),
					earlier.locked() + row.getInt("locked")))
			.single();
	}

	@PostMapping("/demo/dlock")
	void setDlockEnabled(@RequestParam boolean enabled) {
		this.dlockSwitch.setEnabled(enabled);
	}

	@PostMapping("/demo/kill")
	void kill() {
		Runtime.getRuntime().halt(1);
	}

	/** Pauses this JVM while it charges an invoice, so that its commit is stale. */
	@PostMapping("/demo/pause")
	void pause() throws InterruptedException {
		// The names end in consecutive digits, so their hash codes are consecutive too.
		String customer = PAUSE_CUSTOMERS.get(Math.floorMod(this.instanceName.hashCode(), PAUSE_CUSTOMERS.size()));
		Invoice invoice = this.invoices.create(customer, 100);
		this.printer.pauseAfterNextInvoice();
		try {
			this.accounts.charge(invoice);
		}
		catch (StaleLockException ex) {
			this.jdbc.sql("INSERT INTO demo_rejected VALUES (?, ?)").params(invoice.id(), this.instanceName).update();
		}
	}

	/**
	 * The state of the demo as seen by one instance.
	 *
	 * @param ports the HTTP ports of all instances
	 * @param store a description of the lock store
	 * @param sentinel whether the {@link SentinelController} is available
	 * @param dlockEnabled the position of the switch
	 * @param leader whether this instance is the leader
	 * @param duplicatesWithDlock the number of duplicate deliveries with dlock
	 * @param duplicatesWithoutDlock the number of duplicate deliveries without it
	 * @param invoices the latest invoices
	 * @param deliveries the attempts to send those invoices, oldest first, and all
	 * rejected attempts
	 * @param waiting all invoices that have not been sent
	 * @param events the recent lifecycle events of this instance
	 */
	record State(List<Integer> ports, String store, boolean sentinel, boolean dlockEnabled, boolean leader,
			int duplicatesWithDlock, int duplicatesWithoutDlock, List<Invoice> invoices, List<Delivery> deliveries,
			List<WaitingInvoice> waiting, List<LockEventRecorder.Entry> events) {
	}

	/**
	 * An invoice that has not been sent.
	 *
	 * @param id the invoice number
	 * @param delayMillis how long the invoice has been waiting
	 */
	record WaitingInvoice(long id, long delayMillis) {
	}

	/**
	 * An attempt to send an invoice.
	 *
	 * @param invoice the invoice number
	 * @param sender the name of the instance
	 * @param rejected whether fencing rejected the transaction
	 * @param locked whether the sender held the lock
	 * @param delayMillis how long the invoice waited to be sent
	 */
	record Delivery(long invoice, String sender, boolean rejected, boolean locked, long delayMillis) {
	}

	/** The duplicate deliveries of all invoices up to a number. */
	record Duplicates(long lastInvoice, int total, int locked) {
	}

}
