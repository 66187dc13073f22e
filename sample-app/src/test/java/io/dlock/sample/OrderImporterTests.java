package io.dlock.sample;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

import io.dlock.LockRegistry;
import io.dlock.test.TestLocks;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.bean.override.mockito.MockitoSpyBean;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.ArgumentMatchers.anyInt;
import static org.mockito.Mockito.doAnswer;

/**
 * Tests for {@link OrderImporter}. No election is configured, so the importer starts only
 * when the test joins the election. The in-memory store does not use the fence table, so
 * the lease check before the commit causes the rollback.
 */
@SpringBootTest(classes = { EmptyApplication.class, LeaderListener.class, OrderImporter.class, InvoiceRepository.class,
		ThreadPoolTaskScheduler.class }, properties = { "dlock.store=memory", "dlock.leader-election.keys=" })
@DirtiesContext // Stops the importer.
class OrderImporterTests {

	@MockitoSpyBean
	private InvoiceRepository invoices;

	@Test
	void importOfStaleLeaderIsRolledBack(@Autowired LockRegistry registry, @Autowired TestLocks locks)
			throws Exception {
		// Pauses the first import between its insert and its commit.
		CompletableFuture<Invoice> inserted = new CompletableFuture<>();
		CompletableFuture<Void> resumed = new CompletableFuture<>();
		doAnswer((call) -> {
			inserted.complete((Invoice) call.callRealMethod());
			resumed.join(); // Like a paused process, ignores the interrupt.
			return inserted.join();
		}).doCallRealMethod().when(this.invoices).create(any(), anyInt());

		registry.joinElection("billing-imports");
		Invoice stale = inserted.get(1, TimeUnit.MINUTES);
		locks.takeOver("billing-imports");
		resumed.complete(null);

		// The next term cannot begin until the stale import has ended.
		locks.releaseElsewhere("billing-imports");
		await().atMost(Duration.ofMinutes(1))
			.until(() -> this.invoices.findOpen(100).stream().anyMatch((invoice) -> invoice.id() > stale.id()));
		assertThat(this.invoices.findOpen(100)).doesNotContain(stale);
	}

}
