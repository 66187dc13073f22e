package io.dlock.sample;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;

import io.dlock.DistributedSemaphore;
import io.dlock.LockRegistry;
import io.dlock.Permit;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.jdbc.core.JdbcTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for {@link SampleApplication}.
 */
@SpringBootTest(properties = "dlock.store=memory")
class SampleApplicationTests {

	@Autowired
	private JdbcTemplate database;

	@Test
	void eachInvoiceIsSentAndChargedOnce() {
		await().atMost(Duration.ofMinutes(1)).untilAsserted(() -> assertThat(sentInvoices()).hasSizeGreaterThan(1));
		assertThat(sentInvoices()).doesNotHaveDuplicates();
		// Retried because the job can commit between the two queries.
		await().untilAsserted(() -> assertThat(queryForInt("SELECT SUM(balance) FROM account"))
			.isEqualTo(queryForInt("SELECT SUM(amount) FROM invoice WHERE id IN (SELECT invoice FROM outbox)")));
	}

	@Test
	void parcelRequestWaitsForPermit(@Autowired ParcelController parcels, @Autowired LockRegistry locks,
			@Autowired LockEventRecorder events) throws Exception {
		DistributedSemaphore carrier = locks.obtainSemaphore("carrier", 2);
		FutureTask<String> request = new FutureTask<>(() -> parcels.track(7));
		try (Permit first = carrier.acquire(); Permit second = carrier.acquire()) {
			new Thread(request).start();
			await().atMost(Duration.ofMinutes(1))
				.until(() -> events.getEntries()
					.stream()
					.anyMatch((entry) -> entry.key().equals(first.key()) && entry.type().equals("listening")));
			assertThat(request).isNotDone();
			second.releaseAsync().join();
			assertThat(request.get(1, TimeUnit.MINUTES)).contains("Parcel 7");
		}
	}

	private List<Long> sentInvoices() {
		return this.database.queryForList("SELECT invoice FROM outbox", Long.class);
	}

	private Integer queryForInt(String sql) {
		return this.database.queryForObject(sql, Integer.class);
	}

}
