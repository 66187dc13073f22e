package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.List;
import java.util.Set;

import io.dlock.internal.store.RecordingListener;
import io.dlock.internal.store.redis.sentinel.MasterConfiguration;
import io.dlock.internal.store.redis.sentinel.MasterState;
import io.dlock.internal.store.redis.sentinel.SentinelReport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link SentinelShortageWarning}.
 */
@ExtendWith(OutputCaptureExtension.class)
class SentinelShortageWarningTests {

	private final SentinelWitnesses witnesses = new SentinelWitnesses(1);

	private final SentinelShortageWarning warning = new SentinelShortageWarning(this.witnesses,
			new RecordingListener());

	private long now = System.nanoTime();

	private int replicas = 2;

	@Test
	void deadPeersAreReportedUntilReset(CapturedOutput output) {
		this.witnesses.onSentinels(Set.of("a", "b", "c"), 3);
		poll(600, 5, "a", "b", "c");
		assertThat(this.warning.message()).contains("Only 3 of 5 sentinels", "SENTINEL RESET");
		assertThat(output).containsOnlyOnce("SENTINEL RESET");
		poll(1, 3, "a", "b", "c");
		assertThat(this.warning.message()).isNull();
	}

	@Test
	void restartIsAdvisedIfOnlyThisInstanceRemembersSentinels() {
		this.witnesses.onSentinels(Set.of("a"), 3);
		poll(600, 1, "a");
		assertThat(this.warning.message()).contains("restart the application").doesNotContain("RESET");
	}

	@Test
	void rollingUpdateIsNotReported(CapturedOutput output) {
		this.witnesses.onSentinels(Set.of("a", "b", "c"), 3);
		for (String[] running : new String[][] { { "a", "b" }, { "a", "c" }, { "b", "c" } }) {
			poll(90, 3, running);
			poll(1, 3, "a", "b", "c");
		}
		assertThat(output).doesNotContain("sentinels");
	}

	@Test
	void pauseOfProcessIsNotReported(CapturedOutput output) {
		this.witnesses.onSentinels(Set.of("a", "b", "c"), 3);
		poll(1, 3, "a", "b", "c");
		this.now += Duration.ofHours(1).toNanos();
		poll(1, 3, "a", "b", "c");
		assertThat(output).doesNotContain("sentinels");
	}

	@Test
	void masterWithoutReplicaNeedsNoSentinels() {
		this.replicas = 0;
		poll(600, 1, "a");
		assertThat(this.warning.message()).isNull();
	}

	private void poll(int seconds, int remembered, String... responding) {
		MasterState state = new MasterState("redis:1", remembered, this.replicas, 2, Duration.ofSeconds(2),
				Duration.ZERO, null, 1);
		for (int i = 0; i < seconds; i++) {
			this.now += Duration.ofSeconds(1).toNanos();
			for (String sentinel : responding) {
				this.witnesses.onReport(sentinel,
						new SentinelReport(new MasterConfiguration("redis", 1, 1), this.now, List.of(), state),
						this.now);
				this.warning.check(this.now);
			}
		}
	}

}
