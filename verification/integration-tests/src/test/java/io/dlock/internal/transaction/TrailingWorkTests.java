package io.dlock.internal.transaction;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;

import com.zaxxer.hikari.HikariDataSource;
import io.dlock.event.LockReleasedEvent;
import io.dlock.internal.core.RegistrySettings;
import io.dlock.internal.testsupport.InMemoryLocks;
import io.dlock.testing.DatabaseServer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.AfterParameterizedClassInvocation;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

/**
 * Tests for {@link TrailingWork}, which depends on the order of Spring's cleanup.
 */
@Tag("slow")
@Tag("oldest")
@ParameterizedClass(name = "{0}")
@ValueSource(strings = { "postgres", "mysql" })
class TrailingWorkTests {

	private static DatabaseServer server;

	/** The balance that another connection sees whenever a lock is released. */
	private final List<Integer> balancesAtRelease = new CopyOnWriteArrayList<>();

	private final InMemoryLocks locks = new InMemoryLocks(
			new RegistrySettings("test", Duration.ofHours(1), Duration.ofSeconds(2)), List.of((event) -> {
				if (event instanceof LockReleasedEvent) {
					this.balancesAtRelease.add(balance());
				}
			}));

	private final HikariDataSource pool = new HikariDataSource();

	private final JdbcTemplate jdbc = new JdbcTemplate(this.pool);

	private final JdbcTransactionManager manager = new JdbcTransactionManager(this.pool);

	@Parameter
	String database;

	@BeforeParameterizedClassInvocation
	static void startServer(String database) {
		server = DatabaseServer.start(database);
		assumeTrue(!server.url().startsWith("jdbc:h2"), DatabaseServer.NO_POSTGRES);
		server.execute("CREATE TABLE account (balance INT)", "INSERT INTO account VALUES (0)");
	}

	@AfterParameterizedClassInvocation
	static void stopServer() {
		if (server != null) {
			server.close();
			server = null;
		}
	}

	@BeforeEach
	void start() {
		server.execute("UPDATE account SET balance = 0");
		this.pool.setJdbcUrl(server.url());
		this.pool.setUsername("dlock");
		this.pool.setMinimumIdle(1);
		SpringTransactionBinding binding = TestBindings.create(List::of, Duration.ofHours(1));
		binding.register(this.manager, "manager");
		this.locks.registry().setTransactionBinding(binding);
		this.locks.registry().start();
	}

	@AfterEach
	void close() {
		this.locks.close();
		this.pool.close();
	}

	@ParameterizedTest
	@EnumSource(names = { "AFTER_COMMIT", "AFTER_COMPLETION" })
	void lockIsHeldUntilTrailingWriteIsCommitted(Position position) {
		assertThat(isHeldAfter(position, () -> locked(this::deposit))).isTrue();
		assertThat(isHeld()).isFalse();
		await().untilAsserted(() -> assertThat(this.balancesAtRelease).containsExactly(1));
		assertThat(this.pool.getHikariPoolMXBean().getActiveConnections()).isZero();
	}

	@Test
	void lockOfTransactionIsHeldUntilTrailingWriteIsCommitted() {
		new TransactionTemplate(this.manager).executeWithoutResult((_) -> {
			locked(this::deposit);
			Position.AFTER_COMMIT.run(() -> locked(this::deposit));
		});
		await().untilAsserted(() -> assertThat(this.balancesAtRelease).containsExactly(2));
	}

	@Test
	void allLocksOfTransactionAreHeldUntilTrailingWriteIsCommitted() {
		new TransactionTemplate(this.manager).executeWithoutResult((_) -> {
			List.of("a", "b", "c").forEach((key) -> this.locks.registry().obtain(key).run(Thread::onSpinWait));
			Position.AFTER_COMMIT.run(this::deposit);
		});
		await().untilAsserted(() -> assertThat(this.balancesAtRelease).containsExactly(1, 1, 1));
	}

	@Test
	void listenerCanLockSameKeyTwice() {
		assertThat(isHeldAfter(Position.AFTER_COMPLETION, () -> {
			locked(this::deposit);
			locked(this::deposit);
		})).isTrue();
		await().untilAsserted(() -> assertThat(this.balancesAtRelease).containsExactly(2));
	}

	@Test
	void lockForRemoteCallIsReleasedImmediately() {
		assertThat(isHeldAfter(Position.AFTER_COMPLETION, () -> locked(Thread::onSpinWait))).isFalse();
	}

	@Test
	void lockForRemoteCallThatReadsIsReleasedImmediatelyOnPostgres() {
		assertThat(isHeldAfter(Position.AFTER_COMPLETION,
				() -> locked(() -> this.jdbc.queryForList("SELECT * FROM account"))))
			.as("MySQL does not tell a read from a write")
			.isEqualTo(this.database.equals("mysql"));
	}

	@Test
	void lockForSeparateTransactionIsReleasedImmediately() {
		TransactionTemplate separate = new TransactionTemplate(this.manager);
		separate.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
		assertThat(isHeldAfter(Position.AFTER_COMPLETION,
				() -> locked(() -> separate.executeWithoutResult((_) -> deposit()))))
			.isFalse();
		assertThat(balance()).isOne();
	}

	@Test
	void lockAfterTrailingReadIsAccepted() {
		assertThat(isHeldAfter(Position.AFTER_COMMIT, () -> {
			this.jdbc.queryForList("SELECT * FROM account");
			locked(this::deposit);
		})).isTrue();
		assertThat(balance()).isOne();
	}

	@ParameterizedTest
	@EnumSource(names = { "AFTER_COMMIT", "AFTER_COMPLETION" })
	void lockIsReleasedBeforeListenerRequestsPermit(Position position) {
		assertThat(isHeldAfter(position, () -> {
			locked(this::deposit);
			this.locks.registry().obtainSemaphore("mail", 1).run(Thread::onSpinWait);
		})).isFalse();
	}

	@Test
	void listenerCanUpgradeReadLockThatItHasReleased() {
		var lock = this.locks.registry().obtainReadWriteLock("account");
		assertThat(isHeldAfter(Position.AFTER_COMPLETION, () -> {
			lock.readLock().run(this::deposit);
			lock.writeLock().run(this::deposit);
		})).isTrue();
		assertThat(balance()).isEqualTo(2);
	}

	/** Returns whether the lock is held once a callback has done its work. */
	private boolean isHeldAfter(Position position, Runnable work) {
		CompletableFuture<Boolean> held = new CompletableFuture<>();
		new TransactionTemplate(this.manager).executeWithoutResult((_) -> {
			this.jdbc.queryForList("SELECT * FROM account");
			position.run(() -> {
				work.run();
				held.complete(isHeld());
			});
		});
		return held.resultNow();
	}

	private boolean isHeld() {
		return this.locks.registry().holder("account").isPresent();
	}

	private void locked(Runnable work) {
		this.locks.registry().obtain("account").run(work::run);
	}

	private void deposit() {
		this.jdbc.update("UPDATE account SET balance = ?",
				this.jdbc.queryForObject("SELECT balance FROM account", Integer.class) + 1);
	}

	private static int balance() {
		return server.queryForInt("SELECT balance FROM account");
	}

}
