package io.dlock.sample.demo;

import java.time.Duration;

import io.dlock.LockRegistry;
import io.dlock.LockRegistryClosedException;
import io.dlock.LockStoreUnavailableException;
import io.dlock.sample.Invoice;
import io.dlock.sample.InvoicePrinter;
import io.dlock.sample.InvoiceRepository;

import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.context.event.EventListener;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.stereotype.Component;

/**
 * The switch on the demo page, shared by all instances. While it is off, an instance
 * sends the invoices even though another one is running the job, as it would without
 * dlock.
 */
@Component
class DlockSwitch {

	/** Shorter than printing an invoice, so that no execution of the job is missed. */
	private static final Duration POLL_INTERVAL = Duration.ofMillis(100);

	/** The batch size of the invoice job. */
	private static final int BATCH_SIZE = 20;

	private final JdbcClient jdbc;

	private final InvoiceRepository invoices;

	private final InvoicePrinter printer;

	private final LockRegistry locks;

	private final TaskScheduler scheduler;

	DlockSwitch(JdbcClient jdbc, InvoiceRepository invoices, InvoicePrinter printer, LockRegistry locks,
			TaskScheduler scheduler) {
		this.jdbc = jdbc;
		this.invoices = invoices;
		this.printer = printer;
		this.locks = locks;
		this.scheduler = scheduler;
	}

	boolean isEnabled() {
		return this.jdbc.sql("SELECT enabled FROM demo_switch").query(Boolean.class).single();
	}

	void setEnabled(boolean enabled) {
		this.jdbc.sql("UPDATE demo_switch SET enabled = ?").param(enabled).update();
	}

	/**
	 * Polls instead of listening for a failure to acquire the job's lock, because no
	 * instance requests that lock while an execution is working through a backlog.
	 */
	@EventListener(ApplicationReadyEvent.class)
	void startPolling() {
		var _ = this.scheduler.scheduleWithFixedDelay(this::poll, POLL_INTERVAL);
	}

	private void poll() {
		try {
			if (shouldSendWithoutLock()) {
				sendWithoutLock();
			}
		}
		catch (LockStoreUnavailableException | LockRegistryClosedException ex) {
			// During a failover or a shutdown, there is no execution to duplicate.
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
		}
	}

	private void sendWithoutLock() throws InterruptedException {
		for (Invoice invoice : this.invoices.findOpen(BATCH_SIZE)) {
			this.printer.print(invoice, 0);
			if (isEnabled()) {
				return;
			}
			this.invoices.send(invoice, null);
			if (!shouldSendWithoutLock()) {
				return;
			}
		}
	}

	private boolean shouldSendWithoutLock() {
		return !isEnabled() && this.locks.holder("billing-invoices")
			.filter((holder) -> !holder.instanceId().equals(this.locks.instanceId()))
			.isPresent();
	}

}
