package io.dlock.internal.job.history;

import java.time.Duration;
import java.time.Instant;

import io.dlock.internal.job.history.ExecutionRecord.State;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import static io.dlock.internal.job.history.TestHistories.executions;
import static io.dlock.internal.job.history.TestHistories.history;
import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link JobHistory}, in the notation of {@link TestHistories}.
 */
class JobHistoryTests {

	private static final Duration HOUR = Duration.ofHours(1);

	/** The history was stored with token 7, and its executions ran on instance "a". */
	@ParameterizedTest
	@CsvSource(delimiter = '|',
			textBlock = """
					# stored                             | holder | reader | cached              | reconciled
					SUCCEEDED 1 12:00                    | 0      | b      |                     | SUCCEEDED 1 12:00
					RUNNING 1 12:00                      | 7      | b      |                     | RUNNING 1 12:00
					RUNNING 1 12:00                      | 0      | b      |                     | UNKNOWN 1 12:00 12:00 ?
					RUNNING 1 12:00                      | 8      | b      |                     | UNKNOWN 1 12:00 12:00 ?
					RUNNING 1 12:00                      | 7      | a      | 7 RUNNING 1 12:00   | RUNNING 1 12:00
					RUNNING 1 12:00                      | 0      | a      | 7 RUNNING 1 12:00   | RUNNING 1 12:00
					RUNNING 1 12:00; SUCCEEDED 1 11:00   | 0      | a      |                     | SUCCEEDED 1 11:00
					RUNNING 1 12:00; SUCCEEDED 1 11:00   | 7      | a      | 6 SUCCEEDED 1 11:00 | SUCCEEDED 1 11:00
					# The store has lost an execution or its end
					                                     | 0      | a      | 7 FAILED 1 12:00    | FAILED 1 12:00
					SUCCEEDED 1 11:00                    | 0      | b      | 8 SUCCEEDED 1 12:00 | SUCCEEDED 1 12:00
					RUNNING 1 12:00                      | 7      | a      | 7 SUCCEEDED 1 12:00 | SUCCEEDED 1 12:00
					RUNNING 1 12:00                      | 0      | b      | 7 SUCCEEDED 1 12:00 | SUCCEEDED 1 12:00
					SUCCEEDED 1 11:00                    | 8      | b      | 8 RUNNING 1 12:00   | RUNNING 1 12:00
					SUCCEEDED 1 11:00                    | 0      | b      | 8 RUNNING 1 12:00   | LOST 1 12:00 12:00 ?
					# The execution was cancelled, or the store's clock was corrected
					CANCELLED 1 12:00                    | 7      | a      | 7 RUNNING 1 12:00   | CANCELLED 1 12:00
					SUCCEEDED 1 11:30; SUCCEEDED 1 12:00 | 0      | a      | 8 SUCCEEDED 1 12:00 | SUCCEEDED 1 11:30; SUCCEEDED 1 12:00
					""")
	void reconcileAccountsForLockAndCache(@Nullable String metadata, long holder, String instance,
			@Nullable String cached, String expected) {
		JobHistory stored = (metadata != null) ? new JobHistory(7, executions(metadata)) : JobHistory.EMPTY;
		JobHistory actual = stored.reconcile(holder, instance, (cached != null)
				? new JobHistory(Long.parseLong(cached.substring(0, 1)), executions(cached.substring(2))) : null);
		assertThat(actual.executions()).usingRecursiveFieldByFieldElementComparatorIgnoringFields("detail")
			.isEqualTo(executions(expected));
	}

	@Test
	void withStartedRetainsTenExecutionsAndLatestSuccess() {
		JobHistory history = history("SUCCEEDED 1 12:00");
		ExecutionRecord success = history.executions().get(0);
		for (int i = 0; i < 20; i++) {
			history = ended(history.withStarted(manual(i), Instant.ofEpochMilli(i), "a", "Started by ann"),
					Duration.ofMillis(i), State.FAILED, "full disk");
		}
		assertThat(history.executions()).hasSize(11).last().isEqualTo(success);
		assertThat(history.executions().get(0).detail()).isEqualTo("Started by ann. full disk");
		assertThat(JobHistory.parse("0 " + history.format())).isEqualTo(history);
	}

	@Test
	void withStartedRetainsThreeExecutionsThatAffectSchedule() {
		JobHistory history = history(
				"CANCELLED 0 12:10; FAILED 0 12:05; FAILED 1 12:00; FAILED 1 11:00; FAILED 1 10:00;"
						+ " SUCCEEDED 1 09:00; SUCCEEDED 1 08:00");
		for (int i = 0; i < 20; i++) {
			history = ended(history.withStarted(manual(i), Instant.ofEpochMilli(i), "a", ""), HOUR, State.FAILED, "");
		}
		assertThat(history.executions().stream().skip(10))
			.isEqualTo(executions("CANCELLED 0 12:10; FAILED 1 12:00; FAILED 1 11:00; SUCCEEDED 1 09:00"));
	}

	/** A negative duration would be unreadable, and the job would run again. */
	@Test
	void withCancellationWhenClockWasSetBackRemainsReadable() {
		JobHistory running = JobHistory.EMPTY.withStarted(manual(0), Instant.ofEpochMilli(9), "a", "");
		assertThat(JobHistory.parse("7 " + running.withCancellation(Instant.EPOCH, "ann").format()).executions())
			.hasSize(1);
	}

	/** Every instance reads the history every few seconds. */
	@Test
	void formatTruncatesLongDetail() {
		JobHistory failed = ended(JobHistory.EMPTY.withStarted(manual(0), Instant.EPOCH, "a", "by\n'me'"), HOUR,
				State.FAILED, "x".repeat(1_000_000));
		assertThat(failed.format()).hasSizeLessThan(1000).startsWith("0 0 3600000 FAILED 0 0 a by 'me'. xxx");
		assertThat(JobHistory.parse("7 " + failed.format()).executions()).isEqualTo(failed.executions());
	}

	private static JobHistory ended(JobHistory history, Duration duration, State state, String detail) {
		return history.withLatest(history.executions().get(0).with(state, duration, detail));
	}

	private static ExecutionPlan manual(long time) {
		return new ExecutionPlan(Instant.ofEpochMilli(time), Instant.ofEpochMilli(time), 0);
	}

}
