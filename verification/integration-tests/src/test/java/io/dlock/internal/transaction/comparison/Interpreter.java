package io.dlock.internal.transaction.comparison;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.IntSupplier;

import io.dlock.DistributedLock;
import io.dlock.LockException;
import io.dlock.StaleLockException;
import io.dlock.internal.transaction.comparison.Step.Api;
import io.dlock.internal.transaction.comparison.Step.Block;
import io.dlock.internal.transaction.comparison.Step.Catch;
import io.dlock.internal.transaction.comparison.Step.Deposit;
import io.dlock.internal.transaction.comparison.Step.Fail;
import io.dlock.internal.transaction.comparison.Step.Lock;
import io.dlock.internal.transaction.comparison.Step.LockedTransaction;
import io.dlock.internal.transaction.comparison.Step.Mail;
import io.dlock.internal.transaction.comparison.Step.Manager;
import io.dlock.internal.transaction.comparison.Step.OvertakenDeposit;
import io.dlock.internal.transaction.comparison.Step.Phase;
import io.dlock.internal.transaction.comparison.Step.Postpone;
import io.dlock.internal.transaction.comparison.Step.Read;
import io.dlock.internal.transaction.comparison.Step.Transaction;
import io.dlock.internal.transaction.comparison.Step.UnlockInside;
import io.dlock.internal.transaction.comparison.Step.Write;
import io.dlock.internal.transaction.comparison.TransactionModel.Physical;
import io.dlock.testing.ThreadPerTask;
import io.dlock.testing.Timing;
import org.jspecify.annotations.Nullable;

import org.springframework.core.Ordered;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.annotation.Propagation;

/**
 * Runs the steps of one thread, and records what the application can observe. A step is
 * identified by its <em>path</em>, such as {@code 1.0.2}, which begins with its thread.
 */
final class Interpreter {

	static final ScopedValue<Interpreter> CURRENT = ScopedValue.newInstance();

	/** Longer than the age at which a commit still trusts a response of the store. */
	private static final Duration UNTIL_REVALIDATION = Duration.ofMillis(250);

	final TransactionModel model = new TransactionModel();

	/** The values that were read, the mails and the exceptions. */
	final List<String> trace = new CopyOnWriteArrayList<>();

	/** What dlock has done that the documentation does not allow. */
	final List<String> violations = new CopyOnWriteArrayList<>();

	/** For each refused lock, the transactions of which one must not commit. */
	private final List<List<Physical>> doomed = new ArrayList<>();

	private final Run run;

	private final Instance instance;

	private final String thread;

	private final List<RuntimeException> callbackFailures = new CopyOnWriteArrayList<>();

	private String position = "";

	Interpreter(Run run, Instance instance, int thread) {
		this.run = run;
		this.instance = instance;
		this.thread = String.valueOf(thread);
	}

	void run(List<Step> steps) {
		try {
			ScopedValue.where(CURRENT, this).run(() -> execute(this.thread, List.of(new Block(new Catch(), steps))));
		}
		finally {
			this.run.rendezvous.leave();
		}
		if (this.doomed.stream().anyMatch((candidates) -> candidates.stream().allMatch((it) -> it.committed))) {
			this.violations.add("A transaction committed although its lock was refused");
		}
	}

	private void execute(String parent, List<Step> steps) {
		for (int i = 0; i < steps.size(); i++) {
			if (this.run.aborted) {
				throw new AssertionError("The run has stalled");
			}
			String path = parent + "." + i;
			this.position = "in " + path;
			execute(path, steps.get(i));
			this.position = "after " + path;
		}
	}

	/** Returns the step that has begun or ended last. */
	String position() {
		return this.position;
	}

	private void execute(String path, Step step) {
		switch (step) {
			case Read(Manager database) -> this.trace.add(path + " read " + count(path, database, this.thread));
			case Write(Manager database) -> insert(path, database, path);
			case Mail _ -> this.trace.add(path + " mail");
			case Fail _ -> throw new UnsupportedOperationException("The program has failed");
			case Deposit(String key) -> callLocked(path,
					new LockedTransaction(List.of(key), new Transaction(Manager.FIRST, Propagation.REQUIRES_NEW)),
					() -> insert(path, Manager.FIRST, key + count(path, Manager.FIRST, key)));
			case OvertakenDeposit(boolean repeatableRead) -> depositAndBeOvertaken(path, repeatableRead);
			case Block(var construct, var steps) -> {
				Runnable body = () -> execute(path, steps);
				switch (construct) {
					case Catch _ -> catchException(path, body);
					case Postpone(Phase phase) -> postpone(path, phase, body);
					case Lock lock -> lock(path, lock, body);
					case UnlockInside scopes -> unlockInside(path, scopes, body);
					case LockedTransaction method -> callLocked(path, method, body);
					case Transaction transaction -> transact(path, transaction, body);
				}
			}
		}
	}

	private int count(String path, Manager database, String prefix) {
		String sql = "SELECT step FROM work WHERE run = %s AND step LIKE '%s%%'".formatted(this.run.id, prefix);
		return executeSql(path, database, () -> this.instance.query(database, sql).size());
	}

	private void insert(String path, Manager database, String step) {
		executeSql(path, database, () -> {
			this.instance.update(database, "INSERT INTO work VALUES (%s, '%s')".formatted(this.run.id, step));
			return 1;
		});
	}

	/**
	 * With R2DBC, a refused lock also fails the remaining statements of its transaction.
	 */
	private int executeSql(String path, Manager database, IntSupplier statement) {
		this.model.onStatement(database);
		if (this.run.isControl()) {
			this.run.replayRefusal(path + " statement");
		}
		try {
			return statement.getAsInt();
		}
		catch (RuntimeException ex) {
			if (this.run.environment.isReactive() && isDoomed(this.model.current(database), ex)) {
				this.run.refusals.put(path + " statement", ex);
			}
			throw ex;
		}
	}

	/** Returns whether an exception repeats the refusal of a transaction's lock. */
	private boolean isDoomed(@Nullable Physical transaction, RuntimeException ex) {
		return this.run.refusals.containsValue(ex) && transaction != null
				&& this.doomed.stream().anyMatch((late) -> late.contains(transaction));
	}

	private void catchException(String path, Runnable body) {
		try {
			body.run();
		}
		catch (RuntimeException ex) {
			this.trace.add(path + " caught " + ex.getClass().getSimpleName());
		}
	}

	private void postpone(String path, Phase phase, Runnable body) {
		boolean postponed = this.instance.synchronize(Ordered.LOWEST_PRECEDENCE, (reached) -> {
			try {
				if (reached == phase) {
					body.run();
				}
			}
			catch (RuntimeException ex) {
				this.trace.add(path + " failed with " + ex.getClass().getSimpleName());
				this.callbackFailures.add(ex);
				throw ex;
			}
		});
		if (!postponed) {
			body.run();
		}
	}

	// Locks

	private void lock(String path, Lock lock, Runnable body) {
		List<Physical> keepers = (lock.api() == Api.NOT_UNTIL_COMMIT) ? List.of() : this.model.keepers(null);
		new Request(path, lock.keys(), keepers).run((onGrant) -> {
			Runnable locked = () -> {
				onGrant.run();
				body.run();
			};
			if (this.run.isControl()) {
				locked.run();
			}
			else {
				this.instance.lock(lock.api(), lock.keys(), locked);
			}
		});
	}

	private void unlockInside(String path, UnlockInside scopes, Runnable body) {
		Request request = new Request(path, List.of(scopes.key()), this.model.keepers(null));
		request.run((onGrant) -> {
			DistributedLock lock = this.run.isControl() ? null : this.instance.locks().obtain(scopes.key());
			if (lock != null) {
				BlockingInstance.await(() -> {
					lock.lockInterruptibly();
					return lock;
				});
			}
			Runnable unlock = () -> {
				this.model.keep(List.of(scopes.key()));
				if (request.release() && lock != null) {
					lock.unlock();
				}
			};
			onGrant.run();
			try {
				transact(path, scopes.outer(), () -> {
					this.model.keep(List.of(scopes.key()));
					body.run();
					transact(path + " unlock", scopes.inner(), unlock);
				});
			}
			finally {
				unlock.run();
			}
		});
	}

	/** The key belongs to this step alone, so the control needs no lock. */
	private void depositAndBeOvertaken(String path, boolean repeatableRead) {
		List<String> keys = List.of("lost-" + this.run.id + "-" + path);
		Transaction separate = new Transaction(Manager.FIRST, Propagation.REQUIRES_NEW);
		Transaction declared = repeatableRead
				? new Transaction(Manager.FIRST, Propagation.REQUIRES_NEW, Isolation.REPEATABLE_READ, false) : separate;
		Instance rival = this.run.rivalOf(this.instance);
		Runnable overtake = () -> {
			if (!this.run.isControl()) {
				this.run.environment.loseLock().accept(keys.getFirst());
			}
			rival.call(keys, separate, () -> rival.update(Manager.FIRST,
					"INSERT INTO work VALUES (%s, '%s rival')".formatted(this.run.id, path)));
			Timing.sleep(this.run.isControl() ? Duration.ZERO : UNTIL_REVALIDATION);
		};
		Scope scope = new Scope(path, declared);
		scope.overtaken = true;
		try {
			scope.run((_) -> this.instance.call(keys, declared, () -> scope.enter(() -> {
				count(path, Manager.FIRST, path);
				CompletableFuture.runAsync(overtake, ThreadPerTask.EXECUTOR).join();
				insert(path, Manager.FIRST, path);
			})));
		}
		finally {
			if (scope.begun != null && scope.begun.committed) {
				this.violations.add("Two holders have committed");
			}
		}
	}

	private void callLocked(String path, LockedTransaction method, Runnable body) {
		Transaction declared = method.transaction();
		new Request(path, method.keys(), this.model.keepers(declared)).run((onGrant) -> new Scope(path, declared)
			.run((scope) -> this.instance.call(method.keys(), declared, () -> {
				onGrant.run();
				scope.enter(body);
			})));
	}

	private void transact(String path, Transaction transaction, Runnable body) {
		new Scope(path, transaction).run((scope) -> this.instance.transact(transaction, () -> scope.enter(body)));
	}

	private static boolean isFromDlock(RuntimeException ex) {
		return ex instanceof LockException || ex instanceof StaleLockException || (ex instanceof IllegalStateException
				&& ex.getStackTrace()[0].getClassName().startsWith("io.dlock."));
	}

	/** One request for locks. In the control, this class takes the ordinary locks. */
	private final class Request {

		private final String path;

		private final List<String> keys;

		private final List<Physical> keepers;

		private final List<ReentrantLock> ordinaryLocks = new ArrayList<>();

		private final AtomicBoolean granted = new AtomicBoolean();

		private boolean released;

		Request(String path, List<String> keys, List<Physical> keepers) {
			this.path = path;
			this.keys = keys;
			this.keepers = keepers;
		}

		/** Runs a call, which runs its argument once it has the locks. */
		void run(Consumer<Runnable> call) {
			Interpreter.this.model.onRequest(this.keys, this.keepers);
			try {
				BlockingInstance.await(() -> {
					Interpreter.this.run.rendezvous.beforeRequest();
					if (Interpreter.this.run.isControl()) {
						Interpreter.this.run.replayRefusal(this.path);
						for (String key : this.keys) {
							// A reactive body reenters the lock on another thread.
							if (!Interpreter.this.model.hasEntered(key)) {
								this.ordinaryLocks.add(Interpreter.this.run.lockOrdinarily(key));
							}
						}
					}
					return this.keys;
				});
				call.accept(this::onGrant);
			}
			catch (RuntimeException ex) {
				if (!this.granted.get() && isFromDlock(ex) && !Interpreter.this.run.isControl()) {
					onRefusal(ex);
				}
				throw ex;
			}
			finally {
				onGrant();
				release();
			}
		}

		/** Returns false if the locks had already been released. */
		boolean release() {
			if (this.released) {
				return false;
			}
			this.released = true;
			Interpreter.this.model.exit(this.keys);
			this.ordinaryLocks.forEach(ReentrantLock::unlock);
			return true;
		}

		private void onGrant() {
			if (!this.granted.getAndSet(true)) {
				Interpreter.this.run.rendezvous.afterRequest();
				Interpreter.this.model.enter(this.keys);
			}
		}

		private void onRefusal(RuntimeException refusal) {
			Interpreter.this.run.refusals.put(this.path, refusal);
			List<Physical> late = Interpreter.this.model.lateFor(this.keys, this.keepers,
					Interpreter.this.run.environment::refusesLateLocks);
			if (late.isEmpty() || !String.valueOf(refusal.getMessage()).contains("already executed a statement")) {
				Interpreter.this.violations.add("Undocumented refusal of the lock: " + refusal);
			}
			else {
				Interpreter.this.doomed.add(late);
			}
		}

	}

	/** One call that begins, joins or suspends a transaction. */
	private final class Scope {

		private final String commitPath;

		private final Transaction declared;

		private @Nullable Physical begun;

		private boolean returned;

		private boolean overtaken;

		Scope(String path, Transaction declared) {
			this.commitPath = path + " commit";
			this.declared = declared;
		}

		void run(Consumer<Scope> call) {
			Physical previous = Interpreter.this.model.current(this.declared.manager());
			try {
				call.accept(this);
			}
			catch (RuntimeException ex) {
				if (this.returned && isFromDlock(ex) && !Interpreter.this.callbackFailures.contains(ex)
						&& !Interpreter.this.run.isControl()) {
					onRefusal(ex);
				}
				throw ex;
			}
			finally {
				Interpreter.this.model.restore(this.declared.manager(), previous);
			}
		}

		void enter(Runnable body) {
			boolean begins = switch (this.declared.propagation()) {
				case REQUIRES_NEW -> true;
				case REQUIRED, NESTED -> Interpreter.this.model.current(this.declared.manager()) == null;
				default -> false;
			};
			if (begins) {
				Physical transaction = new Physical(this.declared);
				this.begun = transaction;
				Interpreter.this.instance.synchronize(Ordered.HIGHEST_PRECEDENCE, (phase) -> {
					transaction.ended = phase != Phase.BEFORE_COMMIT;
					transaction.committed |= phase == Phase.AFTER_COMMIT_CALLBACK;
				});
			}
			if (begins || this.declared.propagation() == Propagation.NOT_SUPPORTED) {
				Interpreter.this.model.replace(this.declared.manager(), this.begun);
			}
			body.run();
			this.returned = true;
			if (Interpreter.this.run.isControl() && this.begun != null) {
				Interpreter.this.instance.synchronize(Ordered.LOWEST_PRECEDENCE, (phase) -> {
					if (phase == Phase.BEFORE_COMMIT) {
						Interpreter.this.run.replayRefusal(this.commitPath);
					}
				});
			}
		}

		private void onRefusal(RuntimeException refusal) {
			boolean hadRefusedLock = isDoomed(this.begun, refusal);
			boolean stale = this.begun != null && this.begun.lockedLate && refusal instanceof StaleLockException
					&& Interpreter.this.run.environment.refusesStaleSnapshots(this.declared);
			Interpreter.this.run.refusals.put(this.commitPath, refusal);
			if (!hadRefusedLock && !stale && !this.overtaken) {
				Interpreter.this.violations.add("Undocumented refusal of the commit: " + refusal);
			}
		}

	}

}
