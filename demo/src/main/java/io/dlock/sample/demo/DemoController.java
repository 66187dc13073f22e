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

	/** Leaves the other rows to invoices that have just been sent. */
	private static final int VISIBLE_WAITING_INVOICES = 6;

	/** One account per instance, so that a pause never waits for a paused instance. */
	private static final List<String> PAUSE_CUSTOMERS = List.of("Cafe", "Dentist", "Tailor");

	private final JdbcClient jdbc;

	private final LockRegistry locks;

	private final DlockSwitch dlockSwitch;

	private final InvoiceRepository invoices;

	private final AccountService accounts;

	private final PausingInvoicePrinter printer;

	private final LockEventRecorder events;

	private final Faults faults;

	private final String instanceName;

	private final String store;

	private final List<Integer> ports;

	private final boolean sentinel;

	DemoController(JdbcClient jdbc, LockRegistry locks, DlockSwitch dlockSwitch, InvoiceRepository invoices,
			AccountService accounts, PausingInvoicePrinter printer, LockEventRecorder events, Faults faults,
			@Value("${dlock.instance-id}") String instanceName, @Value("${demo.store:${dlock.store}}") String store,
			@Value("${demo.ports:${server.port:8080}}") List<Integer> ports, Environment environment) {
		this.jdbc = jdbc;
		this.locks = locks;
		this.dlockSwitch = dlockSwitch;
		this.invoices = invoices;
		this.accounts = accounts;
		this.printer = printer;
		this.events = events;
		this.faults = faults;
		this.instanceName = instanceName;
		this.store = store;
		this.ports = ports;
		this.sentinel = environment.containsProperty(DemoStore.SENTINEL_PORTS);
	}

	@GetMapping("/demo")
	State state() {
		boolean leader = this.locks.joinElection("billing-imports").isLeader();
		List<VisibleInvoice> visible = findVisibleInvoices();
		Counts counts = count();
		return new State(this.ports, this.store, this.sentinel, this.dlockSwitch.isEnabled(), leader,
				counts.lockedDuplicates(), counts.duplicates() - counts.lockedDuplicates(), counts.waiting(), visible,
				findDeliveries(visible), this.faults.findAll(), this.events.getEntries());
	}

	/** Finds the latest invoices or, during a backlog, those that are being sent. */
	private List<VisibleInvoice> findVisibleInvoices() {
		long newest = this.jdbc.sql("SELECT invoice FROM demo_waiting ORDER BY invoice LIMIT 1 OFFSET ?")
			.param(VISIBLE_WAITING_INVOICES - 1)
			.query(Long.class)
			.optional()
			.orElse(Long.MAX_VALUE);
		String sql = """
				SELECT id, customer, DATEDIFF(MILLISECOND, created_at, CURRENT_TIMESTAMP) AS age_millis
				FROM invoice WHERE id <= ? ORDER BY id DESC LIMIT ?""";
		return this.jdbc.sql(sql).params(newest, VISIBLE_INVOICES).query(VisibleInvoice.class).list();
	}

	/** Includes later rejections, because a pause puts its invoice behind a backlog. */
	private List<Delivery> findDeliveries(List<VisibleInvoice> invoices) {
		if (invoices.isEmpty()) {
			return List.of();
		}
		String sql = """
				SELECT o.id, o.invoice, sender, FALSE AS rejected, token IS NOT NULL AS locked,
					DATEDIFF(MILLISECOND, created_at, sent_at) AS delay_millis
				FROM outbox o LEFT JOIN invoice i ON i.id = o.invoice WHERE o.invoice BETWEEN :oldest AND :newest
				UNION ALL SELECT NULL, invoice, sender, TRUE, TRUE, 0 FROM demo_rejected WHERE invoice >= :oldest
				ORDER BY 1""";
		return this.jdbc.sql(sql)
			.param("oldest", invoices.getLast().id())
			.param("newest", invoices.getFirst().id())
			.query(Delivery.class)
			.list();
	}

	/** H2 counts a whole table without reading its rows. */
	private Counts count() {
		String sql = """
				SELECT (SELECT COUNT(*) FROM demo_waiting) AS waiting,
					(SELECT COUNT(*) FROM demo_duplicate) AS duplicates,
					(SELECT COUNT(*) FROM demo_duplicate WHERE locked = TRUE) AS locked_duplicates""";
		return this.jdbc.sql(sql).query(Counts.class).single();
	}

	@PostMapping("/demo/dlock")
	void setDlockEnabled(@RequestParam boolean enabled) {
		this.dlockSwitch.setEnabled(enabled);
	}

	@PostMapping("/demo/kill")
	void kill() {
		this.faults.begin(Faults.Kind.KILL);
		Runtime.getRuntime().halt(Faults.KILLED);
	}

	/** Pauses this JVM while it charges an invoice, so that its commit is stale. */
	@PostMapping("/demo/pause")
	void pause() throws InterruptedException {
		this.faults.begin(Faults.Kind.PAUSE);
		try {
			chargeWithPause();
		}
		finally {
			this.faults.end();
		}
	}

	private void chargeWithPause() throws InterruptedException {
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
	 * @param waiting the number of invoices that have not been sent
	 * @param invoices the invoices that have a row on the page, newest first
	 * @param deliveries the attempts to send those invoices, oldest first
	 * @param faults the kills and pauses that are under way
	 * @param events the recent lifecycle events of this instance
	 */
	record State(List<Integer> ports, String store, boolean sentinel, boolean dlockEnabled, boolean leader,
			int duplicatesWithDlock, int duplicatesWithoutDlock, int waiting, List<VisibleInvoice> invoices,
			List<Delivery> deliveries, List<Faults.Fault> faults, List<LockEventRecorder.Entry> events) {
	}

	/**
	 * An invoice that has a row on the page.
	 *
	 * @param id the invoice number
	 * @param customer the name of the customer
	 * @param ageMillis the time since the invoice was created
	 */
	record VisibleInvoice(long id, String customer, long ageMillis) {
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

	/** The totals over all invoices. */
	record Counts(int waiting, int duplicates, int lockedDuplicates) {
	}

}
