package io.dlock.recipes;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;

import io.dlock.Lease;
import io.dlock.annotation.SingletonJob;
import io.dlock.context.CurrentLock;

import org.springframework.scheduling.annotation.Scheduled;

/**
 * The recipe for a job that processes its items in parallel.
 */
class ParallelInvoices {

	private final Invoices invoices;

	private final ExecutorService executor;

	ParallelInvoices(Invoices invoices, ExecutorService executor) {
		this.invoices = invoices;
		this.executor = executor;
	}

	@SingletonJob(name = "create-invoices", maxRetries = 3, retryDelay = "1s")
	@Scheduled(fixedDelayString = "1h")
	void createInvoices() throws InterruptedException, ExecutionException {
		Lease lease = CurrentLock.lease();
		List<Future<?>> tasks = new ArrayList<>();
		for (long orderId : invoices.findUninvoicedOrders()) {
			tasks.add(executor.submit(() -> lease.run(() -> invoices.create(orderId))));
		}
		for (Future<?> task : tasks) {
			task.get();
		}
	}

	interface Invoices {

		List<Long> findUninvoicedOrders();

		void create(long orderId);

	}

}
