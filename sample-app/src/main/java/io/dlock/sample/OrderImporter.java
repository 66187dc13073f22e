package io.dlock.sample;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ThreadLocalRandom;

import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.scheduling.TaskScheduler;
import org.springframework.stereotype.Component;

/**
 * Imports an order every two seconds. {@link LeaderListener} starts and stops it.
 */
@Component
class OrderImporter {

	private static final Logger logger = LoggerFactory.getLogger(OrderImporter.class);

	private static final List<String> CUSTOMERS = List.of("Bakery", "Bookshop", "Florist", "Garage", "Hotel", "School");

	private final InvoiceRepository invoices;

	private final TaskScheduler scheduler;

	private @Nullable ScheduledFuture<?> task;

	OrderImporter(InvoiceRepository invoices, TaskScheduler scheduler) {
		this.invoices = invoices;
		this.scheduler = scheduler;
	}

	synchronized void start() {
		this.task = this.scheduler.scheduleWithFixedDelay(this::importOrder, Duration.ofSeconds(2));
	}

	/** Stops importing. The monitor makes this method wait for an import in progress. */
	synchronized void stop() {
		if (this.task != null) {
			this.task.cancel(false);
			this.task = null;
		}
	}

	private synchronized void importOrder() {
		if (this.task == null) {
			return; // Stopped after the scheduler had begun this execution.
		}
		ThreadLocalRandom random = ThreadLocalRandom.current();
		String customer = CUSTOMERS.get(random.nextInt(CUSTOMERS.size()));
		this.invoices.create(customer, random.nextInt(10, 100));
		logger.info("Imported an order from {}", customer);
	}

}
