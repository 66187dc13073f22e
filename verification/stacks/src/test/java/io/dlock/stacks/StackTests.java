package io.dlock.stacks;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

import io.dlock.stacks.scenario.Database;
import io.dlock.stacks.scenario.Outcome;
import io.dlock.stacks.scenario.Report;
import io.dlock.stacks.scenario.Scenario;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Checks the rows that the scenarios leave on each of the {@link Stacks}. The same
 * application without dlock is the control.
 */
@ParameterizedClass(name = "{0} on {1}")
@MethodSource("stacks")
@ExtendWith(StackLauncher.Resolver.class)
class StackTests {

	private static final List<Stack> STACKS = select();

	private final Stack stack;

	private final Database database;

	private Report report;

	/** Surefire identifies an invocation only by its number. */
	@RegisterExtension
	final TestExecutionExceptionHandler stackInMessage;

	StackTests(Stack stack, Database database) {
		this.stack = stack;
		this.database = database;
		this.stackInMessage = (_, failure) -> {
			throw new AssertionError("%s on %s: %s".formatted(stack, database, failure.getMessage()), failure);
		};
	}

	static Stream<Arguments> stacks() {
		return STACKS.stream()
			.flatMap((stack) -> stack.databases().stream().map((database) -> Arguments.of(stack, database)));
	}

	/**
	 * With {@code -Dfenced-once}, omits the stacks on which dlock only warns, and runs
	 * the others on alternating databases.
	 */
	private static List<Stack> select() {
		List<Stack> all = StackLauncher.select(Stacks.ALL);
		if (!Boolean.getBoolean("fenced-once")) {
			return all;
		}
		List<Stack> selected = new ArrayList<>();
		for (Stack stack : all) {
			List<Database> fenced = stack.databases()
				.stream()
				.filter((database) -> ProtectionTable.cell(stack, database, "Delayed commit").equals("fenced"))
				.toList();
			if (!fenced.isEmpty()) {
				selected.add(stack.only(fenced.get(selected.size() % fenced.size())));
			}
		}
		return selected;
	}

	@BeforeAll
	static void submitStacks(StackLauncher launcher) {
		STACKS.forEach((stack) -> launcher.submit(stack, List.of(Scenario.values()), true));
	}

	@BeforeEach
	@Timeout(value = 15, unit = TimeUnit.MINUTES)
	void awaitReport(StackLauncher launcher) throws Exception {
		this.report = launcher.report(this.stack, this.database);
	}

	@Test
	void correctApplicationIsUnchanged() {
		Outcome outcome = this.report.locked(Scenario.ONE_THREAD);
		assertThat(outcome.failures()).singleElement()
			.asString()
			.startsWith(UnsupportedOperationException.class.getName());
		assertThat(outcome.stored()).isEqualTo(outcome.expected())
			.isEqualTo(this.report.control(Scenario.ONE_THREAD).stored());
	}

	@Test
	void contendedTransfersAreAllKept() {
		assertThat(this.report.control(Scenario.CONTENTION)).matches((control) -> !control.isBalanced(),
				"loses updates");
		Outcome outcome = this.report.locked(Scenario.CONTENTION);
		assertThat(outcome.failures()).isEmpty();
		assertThat(outcome.stored()).isEqualTo(outcome.expected());
	}

	@Test
	void lateLockIsRightOrCommitsNothingAsDocumented() {
		assertThat(protection(Scenario.LATE_LOCK_WITH_STALE_READ, Scenario.LATE_LOCK_WITH_STALE_SNAPSHOT,
				Scenario.LATE_LOCK, Scenario.LATE_LOCK_AFTER_WRITE))
			.isEqualTo(documented("Read in the transaction"));
	}

	@Test
	void readBeforeTransactionIsRightOrCommitsNothingAsDocumented() {
		assertThat(protection(Scenario.EARLY_READ_WITH_STALE_READ, Scenario.EARLY_READ_WITH_STALE_SNAPSHOT,
				Scenario.EARLY_READ))
			.isEqualTo(documented("Read before the transaction"));
	}

	@Test
	void batchThatSkipsFailuresCommitsAllItemsOrNone() {
		assertThat(this.report.control(Scenario.BATCH).failures()).isEmpty();
		Outcome outcome = this.report.locked(Scenario.BATCH);
		assertThat(outcome.stored()).isEqualTo(outcome.expected());
		// The lock of the second item follows a write, so it may be rejected as late.
		assertThat(outcome.hasFailures()).as("%s", outcome)
			.isEqualTo(this.report.locked(Scenario.LATE_LOCK_AFTER_WRITE).hasFailures());
	}

	@Test
	void delayedCommitIsFencedUnlessDlockHasWarned() {
		assertThat(this.report.control(Scenario.DELAYED_COMMIT)).matches((control) -> !control.isBalanced(),
				"loses an update");
		Outcome outcome = this.report.locked(Scenario.DELAYED_COMMIT);
		if (!this.report.warned()) {
			// The first caller learns that its lock was lost, whether or not it has
			// committed.
			assertThat(outcome).matches(Outcome::isBalanced, "is balanced");
			// With a fence table, the first commit wins.
			int winner = (this.stack.hasLocksInDatabase() && outcome.stored().get(1) != 0) ? 1 : 2;
			assertThat(outcome.stored().get(winner)).as("The source of the winner in %s", outcome).isEqualTo(-1);
		}
		assertThat(this.report.warned() ? "warning" : "fenced").isEqualTo(documented("Delayed commit"));
	}

	/**
	 * Describes how dlock treats a statement before the lock, in the words of the
	 * documentation.
	 * @param uncontended scenarios with one thread, which are correct without dlock
	 */
	private String protection(Scenario staleRead, Scenario staleSnapshot, Scenario... uncontended) {
		List<Outcome> alone = Stream.of(uncontended).map(this.report::locked).toList();
		List<Outcome> contended = Stream.of(staleRead, staleSnapshot).map(this.report::locked).toList();
		assertThat(uncontended)
			.allSatisfy((scenario) -> assertThat(this.report.control(scenario).failures()).isEmpty());
		assertThat(alone).allMatch(Outcome::isRight, "is right");
		assertThat(Stream.concat(alone.stream(), contended.stream())).allSatisfy(StackTests::assertOnlyDlockRejects);
		if (alone.stream().anyMatch(Outcome::hasFailures)) {
			// Not every scenario without contention fails: a cache hit is not a
			// statement.
			assertThat(contended).allMatch(Outcome::hasFailures, "is rejected").allMatch(Outcome::isRight, "is right");
			return "rejected";
		}
		if (!contended.stream().allMatch(Outcome::isRight)) {
			return "stale";
		}
		return contended.stream().anyMatch(Outcome::hasFailures) ? "rejected if stale" : "current";
	}

	/** The transfers that lock first must succeed, so at most one call fails. */
	private static void assertOnlyDlockRejects(Outcome outcome) {
		assertThat(outcome.failures()).hasSizeLessThanOrEqualTo(1)
			.allSatisfy((failure) -> assertThat(failure)
				.containsPattern("(StaleLock|IllegalState)Exception: .*\\R\\s+at io\\.dlock\\.internal\\."));
	}

	private String documented(String column) {
		return ProtectionTable.cell(this.stack, this.database, column);
	}

}
