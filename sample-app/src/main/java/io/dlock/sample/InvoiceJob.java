package io.dlock.sample;

import java.util.List;

import io.dlock.annotation.SingletonJob;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

/**
 * Sends the open invoices every second. Every instance schedules this job, but each
 * execution runs on only one of them. Job names are global to the store, so this one
 * starts with the name of the application.
 */
@Component
class InvoiceJob {

	private static final Logger logger = LoggerFactory.getLogger(InvoiceJob.class);

	/** Keeps an execution well within its maxHold, however large the backlog is. */
	private static final int BATCH_SIZE = 20;

	private final InvoiceRepository invoices;

	private final AccountService accounts;

	InvoiceJob(InvoiceRepository invoices, AccountService accounts) {
		this.invoices = invoices;
		this.accounts = accounts;
	}

	@SingletonJob(name = "billing-invoices", maxHold = "30s")
	@Scheduled(cron = "* * * * * *", zone = "UTC")
	void sendInvoices() throws InterruptedException {
		List<Invoice> open = this.invoices.findOpen(BATCH_SIZE);
		logger.info("Sending {} open invoice(s)", open.size());
		for (Invoice invoice : open) {
			this.accounts.charge(invoice);
		}
	}

}
