package io.dlock.internal.job.execution;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

import io.dlock.internal.job.definition.TestPolicies;
import io.dlock.internal.job.history.ExecutionRecord.State;
import io.dlock.internal.job.history.JobCancellation;
import io.dlock.internal.job.scheduling.Schedule;
import io.dlock.internal.job.scheduling.TestTasks;
import io.dlock.internal.store.LockStore.Metadata;
import io.dlock.internal.store.StoreEpoch;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests that instances restore what the store has lost before others act on it.
 */
class LostWriteTests {

	private static final Schedule DAILY = TestTasks.fixedRate(Duration.ofDays(1));

	private static final Duration WINDOW = Duration.ofSeconds(6);

	@RegisterExtension
	final TestFleet fleet = new TestFleet();

	private TestInstance informed;

	private TestInstance uninformed;

	@BeforeEach
	void start() {
		this.fleet.policy = TestPolicies.retrying(1, Duration.ofSeconds(1));
		this.informed = this.fleet.start(DAILY);
		this.uninformed = this.fleet.start(DAILY);
		this.fleet.advance(WINDOW);
	}

	@Test
	void executionIsRestored() {
		assertThat(this.informed.run()).isPresent();
		assertNothingRunsAfterCrash("job runs", "SUCCEEDED");
	}

	@Test
	void pauseIsRestored() {
		this.informed.pause(true);
		assertNothingRunsAfterCrash("job paused", "paused by ann");
	}

	@Test
	void cancelledRetryIsRestored() {
		assertThat(this.informed.run(State.FAILED)).isPresent();
		this.fleet.takeSnapshot();
		assertThat(JobCancellation.cancel(this.informed.claimer.repository(), this.informed.job, "ann")).isTrue();
		this.fleet.advance(Duration.ofSeconds(2));
		assertNothingRunsAfterCrash("job runs", "ABANDONED");
	}

	/** Such a cancellation records no end. */
	@Test
	void cancelledRetryOfCrashedExecutionIsRestored() {
		TestInstance crashed = this.fleet.start(DAILY);
		assertThat(crashed.claim(null)).isPresent();
		crashed.disconnected = true;
		this.fleet.advance(Duration.ofMinutes(1));
		this.fleet.takeSnapshot();
		assertThat(JobCancellation.cancel(this.informed.claimer.repository(), this.informed.job, "ann")).isTrue();
		this.fleet.crash();
		this.informed.reconnect();
		await().until(() -> this.fleet.metadata().get("job runs").contains("ABANDONED"));
	}

	@Test
	void executionWhoseInstanceDiedWithStoreIsRestoredByObserver() {
		TestInstance crashed = this.fleet.start(DAILY);
		assertThat(crashed.claim(null)).isPresent();
		this.informed.poll();
		assertNothingRunsAfterCrash("job runs", "The store lost its record");
	}

	@Test
	void recordOfRunningInstanceOutranksThatOfObserver() {
		assertThat(this.informed.claim(null)).isPresent();
		this.uninformed.poll();
		this.fleet.crash();
		this.uninformed.poll();
		this.informed.poll();
		this.uninformed.poll();
		assertThat(this.fleet.metadata().get("job runs")).contains("RUNNING");
	}

	private void assertNothingRunsAfterCrash(String entry, String content) {
		this.fleet.crash();
		assertThat(this.uninformed.run()).isEmpty();
		this.fleet.advance(WINDOW.minusMillis(1));
		assertThat(this.uninformed.run()).isEmpty();
		this.informed.reconnect();
		await().until(() -> this.fleet.metadata().getOrDefault(entry, "").contains(content));
		this.fleet.advance(WINDOW);
		assertThat(this.uninformed.run()).isEmpty();
	}

	@ParameterizedTest
	@CsvSource({ "PT0.1S, 750", "PT4S, 2000", "P1D, 6000" })
	void executionThatNobodyRestoresRunsAfterWindow(Duration period, long windowMillis) {
		this.uninformed.schedule = TestTasks.fixedRate(period);
		this.fleet.crash();
		assertThat(this.uninformed.run()).isEmpty();
		this.fleet.advance(Duration.ofMillis(windowMillis - 1));
		assertThat(this.uninformed.run()).isEmpty();
		this.fleet.advance(Duration.ofMillis(1));
		assertThat(this.uninformed.run()).isPresent();
	}

	@ParameterizedTest
	@CsvSource({ "true, 6000", "false, 750" })
	void newInstanceWaitsAfterRestart(boolean fromSnapshot, long windowMillis) {
		if (fromSnapshot) {
			this.fleet.takeSnapshot();
		}
		this.fleet.crash();
		TestInstance added = this.fleet.start(DAILY);
		this.fleet.advance(Duration.ofMillis(windowMillis - 1));
		assertThat(added.run()).isEmpty();
		this.fleet.advance(Duration.ofMillis(1));
		assertThat(added.run()).isPresent();
	}

	@Test
	void instanceThatStartsDuringOutageWaitsForFullWindow() {
		TestInstance added = this.fleet.create(DAILY);
		added.unreachable = true;
		assertThat(added.run()).isEmpty();
		this.fleet.crash();
		added.unreachable = false;
		assertThat(added.run()).isEmpty();
		this.fleet.advance(WINDOW.minusMillis(1));
		assertThat(added.run()).isEmpty();
		this.fleet.advance(Duration.ofMillis(1));
		assertThat(added.run()).isPresent();
	}

	/** The history has the cancellation, but the lock has not been revoked. */
	@Test
	void restoredCancellationStopsRunningExecution() {
		ExecutionClaim execution = this.uninformed.claim(null).orElseThrow();
		Metadata cancellation = JobCancellation.createMetadata(this.informed.registry.describe("job"), "ann");
		this.informed.registry.writeMetadata("job", cancellation).join();
		this.informed.poll();
		await().until(() -> !execution.lease().isValid());
	}

	@Test
	void reconnectWithoutRestartDelaysNothing() {
		this.uninformed.reconnect();
		assertThat(this.uninformed.run()).isPresent();
	}

	@Test
	void manualExecutionIsNotDelayed() {
		this.fleet.crash();
		assertThat(this.uninformed.claim("ann")).isPresent();
	}

	/** Without INFO, each reconnect looks like a restart. */
	@Test
	void repeatedReconnectsDoNotStarveJob() {
		List<Boolean> ran = new ArrayList<>();
		for (int i = 0; i < 6; i++) {
			this.fleet.advance(Duration.ofDays(1));
			this.fleet.epoch = new StoreEpoch("connection " + i, null);
			ran.add(this.uninformed.run().isPresent());
		}
		assertThat(ran).containsExactly(false, false, true, false, false, true);
	}

	@Test
	void clockThatIsSetBackDoesNotProlongWindow() {
		this.fleet.crash();
		assertThat(this.uninformed.run()).isEmpty();
		this.fleet.advance(Duration.ofHours(-1));
		assertThat(this.uninformed.run()).isPresent();
	}

}
