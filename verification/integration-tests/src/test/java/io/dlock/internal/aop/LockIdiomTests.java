package io.dlock.internal.aop;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;

import io.dlock.Lease;
import io.dlock.LockInterruptedException;
import io.dlock.LockLostException;
import io.dlock.LockedRunnable;
import io.dlock.StaleLockException;
import io.dlock.annotation.WithLock;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.transaction.SpringTransactionBinding;
import io.dlock.internal.transaction.TestBindings;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.DefaultTransactionStatus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNoException;
import static org.assertj.core.api.Assertions.catchThrowable;

/**
 * Nests each locking idiom in every other one, and injects a loss or an interrupt at each
 * step. The fault must reach the caller, nothing may commit under a lost lock, and the
 * thread's next task must be unaffected.
 */
@Tag("slow")
class LockIdiomTests {

	private static final List<String> KEYS = List.of("a", "b");

	private static final LockedRunnable<Exception> NOTHING = () -> {
	};

	private final AopTestContext context = new AopTestContext();

	private final DefaultLockRegistry locks = this.context.locks.registry();

	private final Transactions transactions = new Transactions();

	private final Service service = this.context.start(Service.class);

	private Task task;

	@BeforeEach
	void joinTransactions() {
		SpringTransactionBinding binding = TestBindings.create(List::of, AopTestContext.TIMEOUT);
		binding.register(this.transactions, "transactions");
		this.locks.setTransactionBinding(binding);
	}

	@AfterEach
	void close() {
		this.context.close();
	}

	@ParameterizedTest
	@EnumSource
	void faultIsReportedAndDoesNotAffectNextTask(Idiom outer) {
		for (Idiom inner : Idiom.values()) {
			for (String innerKey : KEYS) {
				String name = "%s of %s in %s".formatted(inner, innerKey, outer);
				LockedRunnable<Exception> program = () -> this.task.run(outer, "a",
						() -> this.task.run(inner, innerKey, NOTHING));
				for (Fault fault : verify(name, program, new Fault(0, null)).possibleFaults) {
					verify(name, program, fault);
				}
			}
		}
	}

	private Task verify(String name, LockedRunnable<Exception> program, Fault fault) {
		String description = name + " with " + fault;
		boolean interrupt = fault.step() > 0 && fault.lostKey() == null;
		this.task = new Task(fault);
		Throwable thrown = catchThrowable(program::run);
		boolean interrupted = Thread.interrupted();
		if (thrown instanceof IllegalStateException) {
			assertThat(thrown).as(description).hasMessageContaining("holds the read lock and could wait for itself");
		}
		else if (fault.lostKey() != null) {
			// A callback is interrupted on a loss, which can fail a nested acquisition.
			assertThat(thrown).as(description)
				.isInstanceOfAny(LockLostException.class, StaleLockException.class, InterruptedException.class,
						LockInterruptedException.class);
		}
		else if (thrown != null) {
			assertThat(interrupt).as(description).isTrue();
			assertThat(thrown).as(description)
				.isInstanceOfAny(InterruptedException.class, LockInterruptedException.class);
		}
		assertThat(interrupted).as(description).isEqualTo(interrupt && !(thrown instanceof InterruptedException));
		assertThat(this.task.staleCommit).as(description).isFalse();
		assertThat(this.locks.leases()).as(description).isEmpty();
		assertThatNoException().as(description)
			.isThrownBy(() -> this.task
				.inTransaction(() -> this.locks.acquireAll(AopTestContext.TIMEOUT, "a", "b").close()));
		return this.task;
	}

	enum Idiom {

		LOCK, TRY_LOCK, TIMED_TRY_LOCK, LOCK_INTERRUPTIBLY, READ_LOCK, DOWNGRADE, HAND_OVER_HAND, CALLBACK, LEASE,
		ANNOTATION, PERMIT, TRANSACTION

	}

	/** The loss of a key at a step, counted from 1, or an interrupt if it is null. */
	private record Fault(int step, String lostKey) {

	}

	/** One task of the thread, with a model of the keys on which it relies. */
	private final class Task {

		private final List<String> heldKeys = new ArrayList<>();

		private final Fault fault;

		private final Set<Fault> possibleFaults = new LinkedHashSet<>();

		private int steps;

		private String lostKey;

		private boolean staleCommit;

		Task(Fault fault) {
			this.fault = fault;
		}

		void run(Idiom idiom, String key, LockedRunnable<Exception> body) throws Exception {
			DefaultLockRegistry locks = LockIdiomTests.this.locks;
			ReadWriteLock pair = locks.obtainReadWriteLock(key);
			Lock lock = (idiom == Idiom.READ_LOCK) ? pair.readLock() : pair.writeLock();
			LockedRunnable<Exception> work = () -> holding(key, body);
			step();
			switch (idiom) {
				case LOCK, READ_LOCK -> {
					lock.lock();
					runAndUnlock(lock, work);
				}
				case TRY_LOCK, TIMED_TRY_LOCK -> {
					assertThat((idiom == Idiom.TRY_LOCK) ? lock.tryLock() : lock.tryLock(20, TimeUnit.SECONDS))
						.isTrue();
					runAndUnlock(lock, work);
				}
				case LOCK_INTERRUPTIBLY -> {
					lock.lockInterruptibly();
					runAndUnlock(lock, work);
				}
				case DOWNGRADE -> { // CachedData in the Javadoc of ReentrantReadWriteLock
					pair.readLock().lock();
					holding(key, NOTHING);
					pair.readLock().unlock();
					lock.lock();
					runAndUnlock(lock, () -> holding(key, pair.readLock()::lock));
					runAndUnlock(pair.readLock(), work);
				}
				case HAND_OVER_HAND -> {
					String firstKey = key.equals("a") ? "b" : "a";
					Lock current = locks.obtain(firstKey);
					current.lock();
					try {
						holding(firstKey, NOTHING);
						lock.lock();
						Lock previous = current;
						current = lock;
						holding(key, () -> {
							holding(firstKey, NOTHING);
							previous.unlock();
						});
						work.run();
					}
					finally {
						current.unlock();
					}
				}
				case CALLBACK -> locks.obtain(key).run(work);
				case LEASE -> {
					try (Lease lease = locks.obtain(key).acquire()) {
						lease.run(work);
					}
				}
				case ANNOTATION -> LockIdiomTests.this.service.run(key, work);
				case PERMIT -> locks.obtainSemaphore("permits", 2).run(body);
				case TRANSACTION -> inTransaction(body);
			}
		}

		private void runAndUnlock(Lock lock, LockedRunnable<Exception> work) throws Exception {
			try {
				work.run();
			}
			finally {
				lock.unlock();
			}
		}

		@SuppressWarnings("ReferenceEquality") // Recognizes the constant.
		private void holding(String key, LockedRunnable<Exception> work) throws Exception {
			this.heldKeys.add(key);
			try {
				step();
				if (work != NOTHING) {
					work.run();
					step();
				}
			}
			finally {
				this.heldKeys.remove(key);
			}
		}

		void inTransaction(LockedRunnable<Exception> work) throws Exception {
			TransactionStatus status = LockIdiomTests.this.transactions.getTransaction(null);
			try {
				work.run();
			}
			catch (Exception ex) {
				LockIdiomTests.this.transactions.rollback(status);
				throw ex;
			}
			LockIdiomTests.this.transactions.commit(status);
			this.staleCommit |= this.heldKeys.contains(this.lostKey);
		}

		private void step() {
			this.possibleFaults.add(new Fault(++this.steps, null));
			this.heldKeys.forEach((key) -> this.possibleFaults.add(new Fault(this.steps, key)));
			if (this.steps != this.fault.step()) {
				return;
			}
			this.lostKey = this.fault.lostKey();
			if (this.lostKey != null) {
				LockIdiomTests.this.context.locks.expire(this.lostKey);
			}
			else {
				Thread.currentThread().interrupt();
			}
		}

	}

	static class Service {

		@WithLock("#{#key}")
		void run(String key, LockedRunnable<Exception> work) throws Exception {
			work.run();
		}

	}

	/** Begins a new transaction for each request, and has no resource. */
	private static final class Transactions extends AbstractPlatformTransactionManager {

		@Override
		protected Object doGetTransaction() {
			return new Object();
		}

		@Override
		protected void doBegin(Object transaction, TransactionDefinition definition) {
		}

		@Override
		protected void doCommit(DefaultTransactionStatus status) {
		}

		@Override
		protected void doRollback(DefaultTransactionStatus status) {
		}

	}

}
