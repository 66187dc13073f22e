package io.dlock.internal.transaction;

import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

import javax.sql.DataSource;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LockLostException;
import io.dlock.LockRegistry;
import io.dlock.StaleLockException;
import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.SingletonWorker;
import io.dlock.annotation.WithLock;
import io.dlock.autoconfigure.DlockShedLockAutoConfiguration;
import io.dlock.context.CurrentLock;
import io.dlock.event.LockAcquiredEvent;
import io.dlock.internal.core.Elections;
import io.dlock.internal.fence.TableFence;
import io.dlock.internal.fence.TransactionFence;
import io.dlock.internal.sql.RowId;
import io.dlock.internal.testsupport.InMemoryLocks;
import io.dlock.testing.ProjectFiles;
import io.dlock.testing.SchemaScripts;
import io.dlock.testing.ThreadPerTask;
import io.dlock.testing.application.TestApplication;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

/**
 * Tests the table of protected work in {@code docs/transactions.md}.
 */
@Tag("slow")
class ProtectedWorkTests {

	private static final String KEY = "work";

	@ParameterizedTest
	@EnumSource
	void workIsProtectedAsDocumented(Holder holder) throws Exception {
		List<String> row = row(holder.phrase);
		boolean checked = row.get(2).contains("yes");
		boolean interrupted = row.get(3).contains("yes");
		// The interrupt comes from an event thread.
		Duration interruptTimeout = interrupted ? Duration.ofSeconds(30) : Duration.ofMillis(200);
		assertThat(run(holder, ProtectedWorkTests::expireLease, interruptTimeout)).as("after a known loss")
			.isEqualTo(new Outcome(checked, interrupted, interrupted));
		assertThat(run(holder, ProtectedWorkTests::commitAsOtherHolder, Duration.ZERO).rejected()).as("fenced")
			.isEqualTo(checked);
	}

	private static List<String> row(String phrase) throws IOException {
		List<String> rows = Files.readAllLines(ProjectFiles.resolve("docs/transactions.md"))
			.stream()
			.dropWhile((line) -> !line.equals("## Protected work"))
			.dropWhile((line) -> !line.startsWith("|"))
			.takeWhile((line) -> line.startsWith("|"))
			.filter((line) -> line.contains(phrase))
			.toList();
		assertThat(rows).hasSize(1);
		return List.of(rows.get(0).split("\\|"));
	}

	private static void expireLease(ConfigurableApplicationContext context) {
		context.getBean(InMemoryLocks.class).expire(KEY);
	}

	/** The lease remains valid, so only the fence can detect this commit. */
	private static void commitAsOtherHolder(ConfigurableApplicationContext context) {
		jdbc(context).update("INSERT INTO dlock_fence (id, token, version) VALUES (?, 1, 1)", RowId.of(KEY));
	}

	private static Outcome run(Holder holder, Consumer<ConfigurableApplicationContext> fault, Duration interruptTimeout)
			throws Exception {
		try (ConfigurableApplicationContext context = TestApplication
			.builder(TestApplication.Application.class, FencedDataSourceTests.Application.class, Fencing.class,
					(holder == Holder.WORKER) ? Worker.class : Service.class)
			.run("--dlock.store=memory", "--spring.autoconfigure.exclude=")) {
			jdbc(context).execute(SchemaScripts.CREATE_FENCE_TABLE);
			jdbc(context).execute("CREATE TABLE entry (amount INT)");
			// Runs only once, even if a leader is elected again.
			FutureTask<Outcome> work = new FutureTask<>(
					() -> write(context, () -> fault.accept(context), interruptTimeout));
			try {
				hold(holder, context, work);
			}
			catch (LockLostException ex) {
				// The work has recorded its own outcome.
			}
			return work.get(1, TimeUnit.MINUTES);
		}
	}

	private static Outcome write(ConfigurableApplicationContext context, Runnable fault, Duration interruptTimeout) {
		assertThat(context.getBean(LockRegistry.class).holder(KEY)).isPresent();
		boolean hasCurrentLock = catchThrowable(CurrentLock::assertHeld) == null;
		AtomicBoolean interrupted = new AtomicBoolean();
		boolean rejected = false;
		try {
			context.getBean(TransactionTemplate.class).executeWithoutResult((status) -> {
				jdbc(context).update("INSERT INTO entry VALUES (1)");
				onOtherThread(fault);
				interrupted.set(awaitInterrupt(interruptTimeout));
			});
		}
		catch (StaleLockException ex) {
			rejected = true;
		}
		assertThat(jdbc(context).queryForList("SELECT * FROM entry")).hasSize(rejected ? 0 : 1);
		return new Outcome(rejected, interrupted.get(), hasCurrentLock);
	}

	private static boolean awaitInterrupt(Duration timeout) {
		Throwable failure = catchThrowable(
				() -> new CountDownLatch(1).await(timeout.toMillis(), TimeUnit.MILLISECONDS));
		return failure instanceof InterruptedException;
	}

	private static void hold(Holder holder, ConfigurableApplicationContext context, Runnable work) throws Exception {
		LockRegistry locks = context.getBean(LockRegistry.class);
		DistributedLock lock = locks.obtain(KEY);
		switch (holder) {
			case WITH_LOCK -> context.getBean(Service.class).withLock(work);
			case JOB -> context.getBean(Service.class).job(work);
			case WORKER -> context.getBean(Worker.class).submit(work);
			case SCHEDULER_LOCK -> context.getBean(Service.class).schedulerLock(work);
			case CALLBACK -> lock.run(work::run);
			case OTHER_THREAD -> lock.run(() -> onOtherThread(work));
			case LEASE_RUN -> {
				try (Lease lease = lock.acquire()) {
					lease.run(work::run);
				}
			}
			case LOCK -> {
				lock.lock();
				runAndRelease(work, lock::unlock);
			}
			case TRY_LOCK -> {
				assertThat(lock.tryLock()).isTrue();
				runAndRelease(work, lock::unlock);
			}
			case ACQUIRE -> runAndRelease(work, lock.acquire());
			case TRY_ACQUIRE -> runAndRelease(work, lock.tryAcquire().orElseThrow());
			case ACQUIRE_ALL -> runAndRelease(work, locks.acquireAll(Duration.ZERO, KEY, "other"));
			case ACQUIRE_ASYNC -> runAndRelease(work, lock.acquireAsync().join());
			case LEADER_LISTENER -> whenElected(context, work);
			case LEADER_COMPONENT -> whenElected(context, () -> ThreadPerTask.EXECUTOR.execute(work));
			case LEADER_LEASE_RUN -> Elections.win(locks, KEY).lease().orElseThrow().run(work::run);
		}
	}

	private static void runAndRelease(Runnable work, AutoCloseable hold) throws Exception {
		try (hold) {
			work.run();
		}
	}

	private static void whenElected(ConfigurableApplicationContext context, Runnable listener) {
		context.addApplicationListener((event) -> {
			if (event instanceof LockAcquiredEvent) {
				listener.run();
			}
		});
		context.getBean(LockRegistry.class).joinElection(KEY);
	}

	private static void onOtherThread(Runnable task) {
		CompletableFuture.runAsync(task, ThreadPerTask.EXECUTOR).join();
	}

	private static JdbcTemplate jdbc(ConfigurableApplicationContext context) {
		return new JdbcTemplate(context.getBean(DataSource.class));
	}

	/** A way of holding a lock, with the phrase that identifies its row in the table. */
	enum Holder {

		WITH_LOCK("`@WithLock`"), JOB("`@SingletonJob`"), WORKER("`@SingletonWorker`"), CALLBACK("callback"),
		LEASE_RUN("`lease.run`"), LEADER_LEASE_RUN("`lease.run`"), LOCK("`lock()`"), TRY_LOCK("`tryLock()`"),
		ACQUIRE("`acquire()`"), TRY_ACQUIRE("`tryAcquire()`"), ACQUIRE_ALL("`acquireAll()`"),
		ACQUIRE_ASYNC("`acquireAsync()`"), LEADER_LISTENER("start listener"), LEADER_COMPONENT("component"),
		OTHER_THREAD("other thread"), SCHEDULER_LOCK("`@SchedulerLock`");

		private final String phrase;

		Holder(String phrase) {
			this.phrase = phrase;
		}

	}

	private record Outcome(boolean rejected, boolean interrupted, boolean hasCurrentLock) {

	}

	/** Adds a fence to the in-memory store, whose leases can be expired immediately. */
	@EnableSchedulerLock(defaultLockAtMostFor = "1h")
	@ImportAutoConfiguration(DlockShedLockAutoConfiguration.class)
	static class Fencing {

		@Bean
		SpringTransactionBinding binding(DataSource dataSource) {
			List<TransactionFence> fences = List.of(new TransactionFence(new TableFence("dlock_fence"), dataSource));
			return TestBindings.create(() -> fences, Duration.ofHours(1));
		}

	}

	static class Service {

		@WithLock(KEY)
		void withLock(Runnable work) {
			work.run();
		}

		@SingletonJob(key = KEY)
		void job(Runnable work) {
			work.run();
		}

		@SchedulerLock(name = KEY)
		void schedulerLock(Runnable work) {
			work.run();
		}

	}

	static class Worker {

		private final BlockingQueue<Runnable> tasks = new LinkedBlockingQueue<>();

		void submit(Runnable task) {
			this.tasks.add(task);
		}

		@SingletonWorker(KEY)
		void work() throws InterruptedException {
			this.tasks.take().run();
		}

	}

}
