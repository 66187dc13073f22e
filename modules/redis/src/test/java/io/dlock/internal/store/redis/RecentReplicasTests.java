package io.dlock.internal.store.redis;

import java.util.concurrent.TimeUnit;

import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link RecentReplicas}.
 */
class RecentReplicasTests {

	private final RecentReplicas replicas = new RecentReplicas();

	@Test
	void removedReplicaCountsUntilMasterHasBeenNamedForOneMinute() {
		this.replicas.onSeen(2, seconds(0));
		this.replicas.onSeen(1, seconds(59));
		this.replicas.onMasterNamed(seconds(59));
		assertThat(this.replicas.count()).isEqualTo(2);
		this.replicas.onMasterNamed(seconds(61));
		assertThat(this.replicas.count()).isEqualTo(1);
	}

	@Test
	void missingReplicaKeepsCountingWhileSentinelsAreSilent() {
		this.replicas.onSeen(2, seconds(0));
		this.replicas.onSeen(1, seconds(3600));
		this.replicas.onMasterNamed(seconds(5));
		assertThat(this.replicas.count()).isEqualTo(2);
	}

	@Test
	void replicaThatIsSeenAgainKeepsCounting() {
		this.replicas.onSeen(2, seconds(0));
		this.replicas.onSeen(2, seconds(50));
		this.replicas.onMasterNamed(seconds(100));
		assertThat(this.replicas.count()).isEqualTo(2);
	}

	@Test
	void replicaThatHasAcknowledgedCountsUntilSentinelsForgetIt() {
		this.replicas.onSeen(3, seconds(0));
		this.replicas.onAcknowledged(2);
		this.replicas.onAcknowledged(1);
		this.replicas.onMasterNamed(seconds(3600));
		this.replicas.limitTo(3);
		assertThat(this.replicas.count()).isEqualTo(2);
		this.replicas.limitTo(1);
		assertThat(this.replicas.count()).isEqualTo(1);
	}

	private static long seconds(long seconds) {
		return TimeUnit.SECONDS.toNanos(seconds);
	}

}
