package io.dlock.internal.transaction;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import com.zaxxer.hikari.HikariDataSource;
import io.dlock.DistributedLock;
import io.dlock.DistributedSemaphore;
import io.dlock.Lease;
import io.dlock.Permit;
import io.dlock.StaleLockException;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.core.PermitLeases;
import io.dlock.internal.core.RegistrySettings;
import io.dlock.internal.fence.TableFence;
import io.dlock.internal.fence.TransactionFence;
import io.dlock.internal.store.memory.InMemoryLockStore;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.SchemaScripts;
import io.dlock.testing.ThreadPerTask;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

/**
 * Tests for permits and read locks in fenced transactions.
 */
@Tag("slow")
class SharedLockTransactionTests {

	private static final HikariDataSource database = new HikariDataSource();

	private static DatabaseServer server;

	private final InMemoryLockStore store = new InMemoryLockStore(System::nanoTime);

	private final Instance one = new Instance("one");

	private final Instance two = new Instance("two");

	@BeforeAll
	static void startDatabase() {
		server = DatabaseServer.start();
		server.execute(SchemaScripts.CREATE_FENCE_TABLE, "CREATE TABLE entry (id INT)");
		database.setJdbcUrl(server.url());
		database.setUsername("dlock");
	}

	@AfterAll
	static void stopDatabase() {
		database.close();
		server.close();
	}

	@BeforeEach
	void deleteRows() {
		server.execute("DELETE FROM entry", "DELETE FROM dlock_fence");
	}

	@AfterEach
	void stopInstances() {
		this.one.locks.stop(Duration.ZERO, Duration.ofSeconds(2));
		this.two.locks.stop(Duration.ZERO, Duration.ofSeconds(2));
	}

	@Test
	void permitIsNeitherHeldUntilCommitNorFenced() {
		DistributedSemaphore semaphore = this.one.locks.obtainSemaphore("key", 1);
		this.one.write(() -> {
			semaphore.call(() -> "done");
			semaphore.tryAcquire().orElseThrow().close();
			assertThat(this.two.locks.holder("key")).isEmpty();
		});
		semaphore.run(this.one::write);
		assertThat(entries()).isEqualTo(2);
		assertThat(server.queryForInt("SELECT count(*) FROM dlock_fence")).isZero();
	}

	@Test
	void lossOfPermitDoesNotPreventCommit() {
		DistributedSemaphore semaphore = this.one.locks.obtainSemaphore("key", 1);
		try (Permit permit = semaphore.tryAcquire().orElseThrow()) {
			this.one.write(() -> lose(PermitLeases.of(permit)));
			this.one.write();
		}
		assertThat(entries()).isEqualTo(2);
	}

	@Test
	void readLockIsHeldUntilCommitAndCannotBeUpgradedBefore() {
		assertThatIllegalStateException().isThrownBy(() -> this.one.write(() -> {
			this.one.readLock.call(() -> "done");
			assertThat(this.two.locks.holder("key")).isPresent();
			assertThatIllegalStateException().isThrownBy(this.one.writeLock::lock);
		})).withMessageContaining("holds the read lock");
		assertThat(entries()).as("the caught rejection fails the commit").isZero();
		assertThat(this.two.locks.holder("key")).isEmpty();
	}

	@Test
	void transactionThatTookWriteLockFirstCanTakeBoth() {
		this.one.write(() -> List.of(this.one.writeLock, this.one.readLock, this.one.writeLock)
			.forEach((lock) -> lock.call(() -> "done")));
		assertThat(entries()).isOne();
	}

	@Test
	void lossOfReadLockPreventsCommit() {
		DistributedLock lock = this.one.readLock;
		lock.lock();
		assertThatExceptionOfType(StaleLockException.class)
			.isThrownBy(() -> this.one.write(() -> lose(lock.currentLease())));
		lock.unlock();
		assertThat(entries()).isZero();
	}

	@Test
	void concurrentReadersCommit() {
		this.one.writeLock.run(this.one::write);
		this.one.readLock.run(() -> this.one.write(() -> concurrently(() -> this.two.readLock.run(this.two::write))));
		this.one.writeLock.run(this.one::write);
		assertThat(entries()).isEqualTo(4);
	}

	@Test
	void readerThatCommitsAfterLaterWriterIsRejected() {
		assertThatExceptionOfType(StaleLockException.class)
			.isThrownBy(() -> this.one.readLock.run(() -> this.one.write(() -> {
				this.store.clear();
				concurrently(() -> this.two.writeLock.run(this.two::write));
			})));
		assertThat(entries()).isOne();
	}

	@Test
	void readerThatMissedCommitOfStaleWriterIsRejected() {
		assertThatExceptionOfType(StaleLockException.class).isThrownBy(() -> readWhileStaleWriterCommits(() -> {
		}));
		assertThat(entries()).isOne();
	}

	/** A documented limit: the fence cannot tell the readers of a group apart. */
	@Test
	void readerThatMissedCommitOfStaleWriterIsAcceptedAfterAnotherReaderHasCommitted() {
		readWhileStaleWriterCommits(() -> this.two.readLock.run(this.two::write));
		assertThat(entries()).isEqualTo(3);
	}

	private void readWhileStaleWriterCommits(Runnable beforeReaderCommits) {
		try (Lease writer = this.one.writeLock.tryAcquire().orElseThrow()) {
			this.store.clear();
			this.two.readLock.run(() -> this.two.write(() -> {
				concurrently(() -> writer.run(this.one::write));
				concurrently(beforeReaderCommits);
			}));
		}
	}

	/** A documented limit: both commits update the fence row. */
	@Test
	void concurrentReadersThatWriteConflictUnderRepeatableReadInPostgres() {
		assumeTrue(server.url().startsWith("jdbc:postgresql"), DatabaseServer.NO_POSTGRES);
		this.one.transaction.setIsolationLevel(TransactionDefinition.ISOLATION_REPEATABLE_READ);
		this.one.readLock.run(() -> {
			assertThatExceptionOfType(StaleLockException.class)
				.isThrownBy(() -> this.one.write(() -> concurrently(() -> this.two.readLock.run(this.two::write))));
			this.one.write();
		});
		assertThat(entries()).isEqualTo(2);
	}

	private static void lose(Lease lease) {
		lease.reportStaleToken(lease.fencingToken() + 1);
	}

	private static void concurrently(Runnable work) {
		CompletableFuture.runAsync(work, ThreadPerTask.EXECUTOR).join();
	}

	private static int entries() {
		return server.queryForInt("SELECT count(*) FROM entry");
	}

	private final class Instance {

		private final DefaultLockRegistry locks;

		private final DistributedLock readLock;

		private final DistributedLock writeLock;

		private final TransactionTemplate transaction;

		Instance(String name) {
			this.locks = new DefaultLockRegistry(SharedLockTransactionTests.this.store.forAnotherInstance(),
					new RegistrySettings(name, Duration.ofMinutes(1), Duration.ofSeconds(2)), List.of());
			this.readLock = this.locks.obtainReadWriteLock("key").readLock();
			this.writeLock = this.locks.obtainReadWriteLock("key").writeLock();
			List<TransactionFence> fences = List.of(new TransactionFence(new TableFence("dlock_fence"), database));
			SpringTransactionBinding binding = TestBindings.create(() -> fences, Duration.ofMinutes(1));
			JdbcTransactionManager manager = new JdbcTransactionManager(database);
			binding.register(manager, "manager");
			this.transaction = new TransactionTemplate(manager);
			this.locks.setTransactionBinding(binding);
			this.locks.start();
		}

		void write() {
			write(() -> {
			});
		}

		/** Inserts an entry, and runs an action before the commit. */
		void write(Runnable beforeCommit) {
			this.transaction.executeWithoutResult((status) -> {
				new JdbcTemplate(database).update("INSERT INTO entry VALUES (1)");
				beforeCommit.run();
			});
		}

	}

}
