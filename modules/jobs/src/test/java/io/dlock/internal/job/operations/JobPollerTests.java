package io.dlock.internal.job.operations;

import java.time.Duration;
import java.time.Instant;
import java.util.List;

import io.dlock.internal.job.definition.TestPolicies;
import io.dlock.internal.job.history.ExecutionRecord;
import io.dlock.internal.job.history.ExecutionRecord.State;
import io.dlock.internal.job.history.JobPause;
import io.dlock.internal.job.history.TestHistories;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;

/**
 * Tests for {@link JobPoller}.
 */
@ExtendWith(OutputCaptureExtension.class)
class JobPollerTests {

	private static final Instant NIGHT = Instant.parse("2025-12-20T02:00:00Z");

	private final JobOperations operations = mock(JobOperations.class);

	private JobPause pause = JobPause.NONE;

	private final JobPoller poller = new JobPoller(this.operations);

	@AfterEach
	void close() {
		this.poller.close();
	}

	@Test
	void interruptionIsProblemUntilNextSuccess() {
		poll(execution(1, State.SUCCEEDED), execution(0, State.INTERRUPTED));
		assertThat(this.poller.hasProblem("invoices")).as("resolved before startup").isFalse();
		for (State next : List.of(State.RUNNING, State.CANCELLED)) {
			poll(execution(3, next), execution(2, State.INTERRUPTED), execution(1, State.SUCCEEDED),
					execution(0, State.INTERRUPTED));
			assertThat(this.poller.hasProblem("invoices")).isTrue();
		}
		poll(execution(3, State.SUCCEEDED), execution(2, State.INTERRUPTED), execution(1, State.SUCCEEDED));
		assertThat(this.poller.hasProblem("invoices")).isFalse();
	}

	@Test
	void overdueJobIsLoggedOnce(CapturedOutput output) {
		given(this.operations.markOverdueLogged(any())).willReturn(true);
		for (int day = 1; day < 3; day++) {
			poll(0, NIGHT, execution(0, State.SUCCEEDED));
		}
		assertThat(this.poller.hasProblem("invoices")).isTrue();
		assertThat(output).containsOnlyOnce("overdue since 2025-12-20");
	}

	@Test
	void failureIsNotProblemWhileItIsRetried() {
		ExecutionRecord first = execution(1, 1, State.FAILED);
		poll(1, null, first);
		poll(1, null, execution(1, 2, State.RUNNING), first);
		poll(1, null, execution(1, 2, State.CANCELLED), first);
		poll(1, null, execution(1, 0, State.FAILED), first);
		assertThat(this.poller.hasProblem("invoices")).isFalse();

		poll(1, null, execution(1, 2, State.FAILED), first);
		assertThat(this.poller.hasProblem("invoices")).isTrue();
		poll(1, null, execution(2, 1, State.FAILED), execution(1, 2, State.FAILED), first);
		assertThat(this.poller.hasProblem("invoices")).as("while the next execution is retried").isTrue();
		poll(1, null, execution(2, 0, State.SUCCEEDED), execution(1, 2, State.FAILED), first);
		assertThat(this.poller.hasProblem("invoices")).as("after a manual success").isFalse();
	}

	/** The time comes from the store, so a restart does not reset an alert. */
	@Test
	void lastSuccessWhenJobNeverSucceededIsFirstScheduling() {
		poll(execution(1, State.FAILED));
		assertThat(this.poller.lastSuccess("invoices")).isEqualTo((double) NIGHT.getEpochSecond());
		assertThat(this.poller.hasProblem("invoices")).isTrue();
	}

	@Test
	void lastSuccessIsRetainedWhileJobFails() {
		assertThat(this.poller.lastSuccess("invoices")).isNaN();
		poll((ExecutionRecord[]) null);
		assertThat(this.poller.lastSuccess("invoices")).as("unavailable").isNaN();
		poll(execution(1, State.FAILED), execution(0, State.SUCCEEDED));
		assertThat(this.poller.lastSuccess("invoices")).isEqualTo((double) NIGHT.plusSeconds(60).getEpochSecond());
	}

	/** After the resumption, the failed work is still outstanding. */
	@Test
	void pauseHidesFailureUntilJobIsResumed() {
		this.pause = new JobPause(true, NIGHT.plus(Duration.ofDays(3)), "ann");
		poll(1, null, execution(1, State.FAILED), execution(0, State.SUCCEEDED));
		assertThat(this.poller.hasProblem("invoices")).isFalse();
		assertThat(this.poller.lastSuccess("invoices")).isNaN();

		this.pause = new JobPause(false, NIGHT.plus(Duration.ofDays(4)), "bob");
		poll(1, null, execution(1, State.FAILED), execution(0, State.SUCCEEDED));
		assertThat(this.poller.hasProblem("invoices")).as("not retried").isTrue();
		assertThat(this.poller.lastSuccess("invoices")).isEqualTo((double) this.pause.changedAt().getEpochSecond());
		poll(1, null, execution(5, State.FAILED), execution(1, State.FAILED), execution(0, State.SUCCEEDED));
		assertThat(this.poller.hasProblem("invoices")).as("of the earlier execution").isTrue();
		poll(1, null, execution(5, 2, State.SUCCEEDED), execution(5, State.FAILED), execution(1, State.FAILED));
		assertThat(this.poller.hasProblem("invoices")).isFalse();
	}

	@Test
	void pollWhenExceptionIsThrownLogsError(CapturedOutput output) {
		given(this.operations.poll()).willThrow(new NullPointerException("bug"));
		this.poller.poll();
		assertThat(output).contains("ERROR").contains("bug");
	}

	@Test
	void pollThatOutlastsContextLogsNoError(CapturedOutput output) {
		given(this.operations.poll()).willAnswer((invocation) -> {
			this.poller.close();
			throw new IllegalStateException("The context has been closed already");
		});
		this.poller.poll();
		assertThat(output).doesNotContain("Failed to poll");
	}

	private void poll(ExecutionRecord @Nullable ... executions) {
		poll(0, null, executions);
	}

	private void poll(int maxRetries, @Nullable Instant overdueSince, ExecutionRecord @Nullable ... executions) {
		boolean retryPending = executions != null
				&& TestHistories.nextAttempt(List.of(executions), maxRetries, this.pause) > 0;
		JobReport job = new JobReport("invoices", "invoices", "every PT24H", TestPolicies.retrying(maxRetries),
				retryPending, null, overdueSince, NIGHT, this.pause, (executions != null) ? List.of(executions) : null,
				null);
		given(this.operations.poll()).willReturn(List.of(job));
		this.poller.poll();
	}

	private static ExecutionRecord execution(int day, State state) {
		return execution(day, 1, state);
	}

	private static ExecutionRecord execution(int day, int attempt, State state) {
		Instant time = NIGHT.plus(Duration.ofDays(day));
		return new ExecutionRecord(time, time, Duration.ofMinutes(1), "web-1", state, attempt, 0, "");
	}

}
