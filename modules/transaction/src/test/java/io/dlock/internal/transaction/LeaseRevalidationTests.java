package io.dlock.internal.transaction;

import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.stream.IntStream;

import io.dlock.Lease;
import io.dlock.StaleLockException;
import io.dlock.internal.core.TransactionLeaseView;
import io.dlock.internal.testsupport.InMemoryLocks;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabase;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;
import static org.awaitility.Awaitility.await;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.verify;

/**
 * Tests for the revalidation that a commit without a fence table needs from the store.
 * While the store is unavailable, a commit that asks for one cannot complete.
 */
class LeaseRevalidationTests {

	private final InMemoryLocks locks = new InMemoryLocks();

	private final EmbeddedDatabase database = new EmbeddedDatabaseBuilder().setType(EmbeddedDatabaseType.H2)
		.generateUniqueName(true)
		.build();

	private final JdbcTemplate jdbc = new JdbcTemplate(this.database);

	private final TransactionTemplate transaction = new TransactionTemplate();

	private final SpringTransactionBinding binding = new SpringTransactionBinding(List::of,
			new BindingSettings(Duration.ofHours(1), true, GatePolicy.NEVER, null, false, LateLockPolicy.REJECT));

	@BeforeEach
	void start() {
		this.jdbc.execute("CREATE TABLE payment (id INT)");
		JdbcTransactionManager manager = new JdbcTransactionManager(this.database);
		this.binding.register(manager, "manager");
		this.transaction.setTransactionManager(manager);
		this.locks.registry().setTransactionBinding(this.binding);
	}

	@AfterEach
	void close() {
		this.locks.close();
		this.database.shutdown();
	}

	@Test
	void readOnlyTransactionNeedsNoRoundTrip() {
		this.transaction.setReadOnly(true); // H2 still accepts the write.
		payDuringOutage(Duration.ofSeconds(1));
		assertThat(payments()).isOne();
	}

	@Test
	void longerTransactionCommitsOnceStoreIsBack() {
		FutureTask<Boolean> payment = startBlockedPayment();
		this.locks.setAvailable(true);
		this.locks.advance(Duration.ofSeconds(1));
		assertThat(payment).succeedsWithin(Duration.ofMinutes(1));
		assertThat(payments()).isOne();
	}

	@Test
	void longerTransactionRollsBackWhenLeaseExpires() {
		FutureTask<Boolean> payment = startBlockedPayment();
		this.locks.advance(Duration.ofSeconds(10));
		assertThatException().isThrownBy(payment::get).withCauseInstanceOf(StaleLockException.class);
		assertThat(payments()).isZero();
	}

	@Test
	void largeCommitRequestsEachRevalidationOnlyOnce() {
		List<TransactionLeaseView> leases = IntStream.range(0, 500).mapToObj((i) -> mockLease("item:" + i)).toList();
		this.binding.setThreadLeases(() -> leases, List::of, () -> 0);
		this.transaction.executeWithoutResult((status) -> this.jdbc.update("INSERT INTO payment VALUES (1)"));
		assertThat(payments()).isOne();
		leases.forEach((lease) -> verify(lease).revalidate());
	}

	private static TransactionLeaseView mockLease(String key) {
		TransactionLeaseView lease = mock(TransactionLeaseView.class);
		given(lease.key()).willReturn(key);
		given(lease.revalidate()).willReturn(CompletableFuture.completedFuture(null));
		return lease;
	}

	private FutureTask<Boolean> startBlockedPayment() {
		FutureTask<Boolean> payment = new FutureTask<>(() -> payDuringOutage(Duration.ofMillis(201)), true);
		Thread thread = new Thread(payment);
		thread.start();
		await().until(() -> Arrays.toString(thread.getStackTrace()).matches(".*Blocking\\.join.*CommitVerifier.*"));
		assertThat(payments()).isZero();
		return payment;
	}

	private void payDuringOutage(Duration duration) {
		Lease lease = this.locks.registry().obtain("work").tryAcquire().orElseThrow();
		this.transaction.executeWithoutResult((status) -> {
			this.jdbc.update("INSERT INTO payment VALUES (1)");
			this.locks.setAvailable(false);
			this.locks.advance(duration);
		});
		this.locks.setAvailable(true);
		lease.close();
	}

	private int payments() {
		return this.jdbc.queryForList("SELECT id FROM payment").size();
	}

}
