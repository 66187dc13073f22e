package io.dlock.internal.transaction.comparison;

import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;

import io.dlock.internal.transaction.comparison.Step.Api;
import io.dlock.internal.transaction.comparison.Step.Block;
import io.dlock.internal.transaction.comparison.Step.Catch;
import io.dlock.internal.transaction.comparison.Step.Construct;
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

import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.annotation.Propagation;

/**
 * Generates the program of a seed. Like an application, a program mostly uses the
 * database of its current transaction and the default propagation.
 */
final class ProgramGenerator {

	static final List<String> KEYS = List.of("a", "b", "c");

	private static final int MAX_DEPTH = 4;

	private final SplittableRandom random;

	private final List<String> keys;

	private final boolean reactive;

	/** How many callbacks that follow a commit or rollback enclose the current step. */
	private int lateCallbacks;

	private ProgramGenerator(long seed, List<String> keys, Environment environment) {
		this.reactive = environment.isReactive();
		this.random = new SplittableRandom(seed);
		this.keys = keys;
	}

	/** The second thread usually runs the same code as the first, for other keys. */
	static Program generate(long seed, Environment environment) {
		long secondSeed = (seed % 4 == 0) ? ~seed : seed;
		return new Program(List.of(new ProgramGenerator(seed, KEYS, environment).thread(),
				new ProgramGenerator(secondSeed, List.of("b", "a", "c"), environment).thread()));
	}

	private List<Step> thread() {
		Manager manager = manager();
		Construct outermost = chance(80) ? withSettings(new Transaction(manager, Propagation.REQUIRED))
				: lock(manager, this.keys);
		return List.of(block(outermost, manager, this.keys, 1));
	}

	private Step step(Manager current, List<String> keys, int depth) {
		if (chance(100 * depth / MAX_DEPTH - 15) || depth == MAX_DEPTH) {
			return statement(current, keys);
		}
		int choice = this.random.nextInt(100);
		Construct construct;
		if (choice < 50 && !keys.isEmpty()) {
			construct = lock(current, keys);
		}
		else if (choice < 70) {
			construct = withSettings(transaction(current));
		}
		else if (choice < 78) {
			construct = new Catch();
		}
		else {
			construct = new Postpone(chance(40) ? Phase.AFTER_COMMIT_LISTENER : pick(List.of(Phase.values())));
		}
		return block(construct, current, keys, depth + 1);
	}

	private Step block(Construct construct, Manager outer, List<String> keys, int depth) {
		Manager current = switch (construct) {
			case Transaction transaction -> transaction.manager();
			case UnlockInside scopes -> scopes.outer().manager();
			case LockedTransaction method -> method.transaction().manager();
			default -> outer;
		};
		List<String> available = new ArrayList<>(keys);
		if (construct instanceof Lock(var api, var held) && api == Api.ACQUIRE) {
			available.removeAll(held);
		}
		// A callback is the start of other work, and does not count as a level.
		int bodyDepth = (construct instanceof Postpone && depth == 2 && chance(90)) ? 1 : depth;
		int late = (construct instanceof Postpone(Phase phase) && phase != Phase.BEFORE_COMMIT) ? 1 : 0;
		this.lateCallbacks += late;
		List<Step> body = Stream.generate(() -> step(current, available, bodyDepth))
			.limit(this.random.nextInt(1, 4))
			.toList();
		this.lateCallbacks -= late;
		return new Block(construct, body);
	}

	private Step statement(Manager current, List<String> keys) {
		Manager database = (current != Manager.RESOURCELESS && chance(85)) ? current
				: pick(List.of(Manager.FIRST, Manager.SECOND));
		int choice = this.random.nextInt(100);
		if (choice < 52) {
			return new Write(database);
		}
		if (choice < 80) {
			return new Read(database);
		}
		if (choice < 88 && !keys.isEmpty()) {
			return new Deposit(key(keys));
		}
		if (choice < 91 && !this.reactive) {
			return new OvertakenDeposit(chance(50));
		}
		return (choice < 96) ? new Mail() : new Fail();
	}

	private Construct lock(Manager current, List<String> available) {
		if (!this.reactive && chance(10)) {
			return new UnlockInside(key(available), withSettings(transaction(current)),
					new Transaction(manager(), pick(List.of(Propagation.values()))));
		}
		List<String> keys = Stream.generate(() -> key(available))
			.limit(chance(80) ? 1 : 3)
			.distinct()
			.sorted()
			.toList();
		return chance(40) ? new LockedTransaction(keys, transaction(current))
				: new Lock(pick(List.of(Api.values())), keys);
	}

	private String key(List<String> keys) {
		return pick(chance(70) ? keys.subList(0, Math.min(2, keys.size())) : keys);
	}

	private Transaction transaction(Manager current) {
		Manager manager = (current != Manager.RESOURCELESS && chance(50)) ? current : manager();
		if (this.reactive && this.lateCallbacks > 0) {
			// Even without dlock, Spring fails a commit whose callback has joined it.
			return new Transaction(manager, Propagation.REQUIRES_NEW);
		}
		if (chance(55)) {
			return new Transaction(manager, Propagation.REQUIRED);
		}
		return new Transaction(manager, chance(35) ? Propagation.REQUIRES_NEW : pick(List.of(Propagation.values())));
	}

	/** Omits SERIALIZABLE, under which the threads would depend on each other. */
	private Transaction withSettings(Transaction transaction) {
		return new Transaction(transaction.manager(), transaction.propagation(),
				chance(70) ? Isolation.DEFAULT : pick(List.of(Isolation.READ_COMMITTED, Isolation.REPEATABLE_READ)),
				chance(10));
	}

	private Manager manager() {
		return chance(60) ? Manager.FIRST : ((chance(60) || this.reactive) ? Manager.SECOND : Manager.RESOURCELESS);
	}

	private boolean chance(int percent) {
		return this.random.nextInt(100) < percent;
	}

	private <T> T pick(List<T> values) {
		return values.get(this.random.nextInt(values.size()));
	}

}
