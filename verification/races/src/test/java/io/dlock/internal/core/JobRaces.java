package io.dlock.internal.core;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;

import io.dlock.LockRegistryClosedException;
import io.dlock.context.CurrentJob;
import io.dlock.internal.core.Cluster.Kind;
import io.dlock.internal.core.Search.Scenario;
import io.dlock.internal.job.history.ExecutionRecord;
import io.dlock.internal.job.history.ExecutionRecord.State;
import org.junit.jupiter.api.Test;

import org.springframework.util.Assert;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Races between a job's triggers, checks and polls, and a stop. Each attempt has to run
 * exactly once, and the history must show no crash.
 */
class JobRaces {

	@Test
	void executionRunsDespiteStop() {
		explore(1, (job) -> {
			job.cluster.concurrently(job.here::fireTrigger);
			job.stopHere();
			job.elsewhere.fireTrigger();
		});
	}

	@Test
	void retryRunsDespitePollAndStop() {
		explore(2, (job) -> {
			job.here.fireTrigger();
			job.passRetryDelay();
			job.cluster.concurrently(() -> {
				try {
					job.here.poll();
				}
				catch (LockRegistryClosedException expected) {
					// The stop came first.
				}
			});
			job.stopHere();
			job.elsewhere.poll();
		});
	}

	@Test
	void retryOfExecutionThatFailsDuringStopRunsElsewhere() {
		explore(2, (job) -> {
			job.cluster.concurrently(job.here::fireTrigger);
			job.stopHere();
			job.elsewhere.fireTrigger();
		});
	}

	@Test
	void retriesRunWithoutPolling() {
		explore(3, (job) -> {
			job.cluster.concurrently(job.here::fireTrigger);
			job.here.awaitCheck();
			job.passRetryDelay();
		});
	}

	@Test
	void retriesRunDespiteTriggerAndPoll() {
		explore(3, (job) -> {
			job.here.fireTrigger();
			job.cluster.concurrently(job.here::fireTrigger);
			job.cluster.concurrently(job.here::poll);
			job.passRetryDelay();
		});
	}

	@Test
	void instancesCompeteForEachAttempt() {
		explore(2, (job) -> {
			job.cluster.concurrently(job.here::fireTrigger);
			job.cluster.concurrently(job.elsewhere::fireTrigger);
			job.cluster.concurrently(job.here::poll);
			job.passRetryDelay();
		});
	}

	private static void explore(int runsUntilSuccess, Scenario<FlakyJob> scenario) {
		Search.explore(List.of(Kind.LOCK), (cluster) -> {
			FlakyJob job = new FlakyJob(cluster, runsUntilSuccess);
			scenario.run(job);
			job.verify();
		});
	}

	/** A job on both instances that fails until it has run a given number of times. */
	private static final class FlakyJob {

		private static final Duration STEP = JobInstance.RETRY_DELAY.plusMillis(100);

		/** Keeps the total below the poll interval. */
		private static final int MAX_STEPS = 8;

		private final List<Integer> attempts = Collections.synchronizedList(new ArrayList<>());

		private final Cluster cluster;

		private final int runsUntilSuccess;

		private final JobInstance here;

		private final JobInstance elsewhere;

		FlakyJob(Cluster cluster, int runsUntilSuccess) {
			this.cluster = cluster;
			this.runsUntilSuccess = runsUntilSuccess;
			this.here = new JobInstance(cluster, cluster.here, this::run);
			this.elsewhere = new JobInstance(cluster, cluster.elsewhere, this::run);
		}

		private void run() {
			this.attempts.add(CurrentJob.attempt());
			Assert.state(this.attempts.size() >= this.runsUntilSuccess, "Out of paper");
		}

		void passRetryDelay() {
			this.cluster.advance(STEP);
		}

		void stopHere() throws InterruptedException {
			this.here.stop();
			this.cluster.settle();
			assertThat(this.here.hasPendingCheck()).as("a check outlives the context").isFalse();
			passRetryDelay();
			this.cluster.settle();
		}

		void verify() throws InterruptedException {
			this.cluster.settle();
			for (int i = 0; i < MAX_STEPS; i++) {
				passRetryDelay();
				this.cluster.settle();
			}
			List<ExecutionRecord> history = this.elsewhere.read().history().executions();
			assertThat(history).as("outcomes").allMatch((execution) -> execution.duration() != null);
			// An attempt that fails during a shutdown is restarted under the same number.
			boolean restarted = history.stream().anyMatch((execution) -> execution.state() == State.INTERRUPTED);
			assertThat(this.attempts).as("attempts")
				.isEqualTo(
						restarted ? List.of(1, 1) : IntStream.rangeClosed(1, this.runsUntilSuccess).boxed().toList());
			assertThat(history).hasSize(this.runsUntilSuccess).first().returns(State.SUCCEEDED, ExecutionRecord::state);
		}

	}

}
