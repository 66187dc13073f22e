package io.dlock.internal.transaction.comparison;

import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.stream.Stream;

import io.dlock.internal.transaction.comparison.Step.Manager;
import io.dlock.internal.transaction.comparison.Step.Transaction;
import org.jspecify.annotations.Nullable;

/**
 * What the documentation allows dlock to do to one thread: a transaction may keep a lock
 * as it would keep a row lock, and may be refused if it locks after a statement. The
 * model knows nothing of how dlock works.
 */
final class TransactionModel {

	/** The transaction that a statement or a method of each manager would join. */
	private final Map<Manager, @Nullable Physical> current = new EnumMap<>(Manager.class);

	/** Includes suspended transactions, and those whose callbacks are running. */
	private final List<Physical> open = new ArrayList<>();

	private final List<String> entered = new ArrayList<>();

	private final Set<Wait> waits = ConcurrentHashMap.newKeySet();

	/** Returns whether two threads could deadlock if all locks were row locks. */
	static boolean canDeadlock(TransactionModel first, TransactionModel second) {
		return first.waits.stream()
			.anyMatch((wait) -> second.waits
				.contains(new Wait(/* held= */ wait.requested, /* requested= */ wait.held)));
	}

	@Nullable Physical current(Manager manager) {
		return this.current.get(manager);
	}

	/** Begins a transaction or, given null, suspends the current one. */
	void replace(Manager manager, @Nullable Physical transaction) {
		this.current.put(manager, transaction);
		if (transaction != null) {
			this.open.add(transaction);
		}
	}

	void restore(Manager manager, @Nullable Physical previous) {
		Physical replaced = this.current.put(manager, previous);
		if (replaced != previous) {
			this.open.remove(replaced);
		}
	}

	void onStatement(Manager database) {
		Physical transaction = current(database);
		if (transaction != null) {
			transaction.hasStatement = true;
		}
	}

	/**
	 * Returns the transactions that may keep a lock.
	 * @param declared the {@code @Transactional} annotation of the locked method, if any
	 */
	List<Physical> keepers(@Nullable Transaction declared) {
		Stream<Manager> any = Stream.of(Manager.FIRST, Manager.SECOND);
		Stream<Manager> managers = (declared == null) ? any : switch (declared.propagation()) {
			case REQUIRED, MANDATORY, NESTED ->
				(declared.manager() == Manager.RESOURCELESS) ? any : Stream.of(declared.manager());
			case SUPPORTS -> any;
			case REQUIRES_NEW, NOT_SUPPORTED, NEVER -> Stream.of();
		};
		return managers.map(this::current).filter((transaction) -> transaction != null && !transaction.ended).toList();
	}

	/** Records a request for keys, which are acquired in the given order. */
	void onRequest(List<String> keys, List<Physical> keepers) {
		Set<String> held = new HashSet<>(this.entered);
		this.open.stream().filter((transaction) -> !transaction.ended).forEach((it) -> held.addAll(it.kept));
		for (String key : keys) {
			if (!this.entered.contains(key)) {
				held.stream().filter((other) -> !other.equals(key)).forEach((it) -> this.waits.add(new Wait(it, key)));
				held.add(key);
			}
		}
		lateFor(keys, keepers, (_) -> true).forEach((transaction) -> transaction.lockedLate = true);
		keepers.forEach((transaction) -> transaction.kept.addAll(keys));
	}

	/** Returns the transactions for which a request may be refused as late. */
	List<Physical> lateFor(List<String> keys, List<Physical> keepers, Predicate<Transaction> isChecked) {
		if (this.entered.containsAll(keys) || isAfterCompletion()) {
			return List.of();
		}
		return keepers.stream().filter((keeper) -> keeper.hasStatement && isChecked.test(keeper.declared)).toList();
	}

	/** Returns whether an exception would be too late for an enclosing transaction. */
	private boolean isAfterCompletion() {
		return this.open.stream().anyMatch((transaction) -> transaction.ended);
	}

	boolean hasEntered(String key) {
		return this.entered.contains(key);
	}

	void enter(List<String> keys) {
		this.entered.addAll(keys);
	}

	void exit(List<String> keys) {
		keys.forEach(this.entered::remove);
	}

	/** Records an unlock in a transaction that has begun under the lock. */
	void keep(List<String> keys) {
		keepers(null).forEach((transaction) -> transaction.kept.addAll(keys));
	}

	/** A transaction that a manager has begun, as opposed to joined. */
	static final class Physical {

		final Transaction declared;

		private final Set<String> kept = new HashSet<>();

		private boolean hasStatement;

		boolean lockedLate;

		boolean ended;

		boolean committed;

		Physical(Transaction declared) {
			this.declared = declared;
		}

	}

	private record Wait(String held, String requested) {
	}

}
