package io.dlock.internal.store.redis;

import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link ClusterNodePoller}.
 */
class ClusterNodePollerTests {

	@Test
	void replicaThatWasMovedOrRemovedHasLeft() {
		assertThat(hasLeft("myself,slave other 0 0 2 connected")).isTrue();
		assertThat(hasLeft("myself,master - 0 0 0 connected")).isTrue();
	}

	@Test
	void replicaThatFollowsOrHasReplacedMasterHasNotLeft() {
		assertThat(hasLeft("myself,slave examined 0 0 1 connected")).isFalse();
		assertThat(hasLeft("myself,master - 0 0 7 connected 0-5460")).isFalse();
	}

	private static boolean hasLeft(String self) {
		String nodes = "examined 127.0.0.1:7000@17000 master - 0 0 1 connected\nreplica 127.0.0.1:7001@17001 ";
		return ClusterNodePoller.hasLeft(nodes + self, "examined");
	}

	@Test
	void takeoverCanFollowNodeTimeoutImmediately() {
		assertThat(ClusterNodePoller.millisUntilTakeover(5000, 4900, 2400)).isEqualTo(100);
		assertThat(ClusterNodePoller.millisUntilTakeover(5000, 6000, 3500)).isZero();
	}

	@Test
	void unknownNodeTimeoutLeavesTimeOnlyWhileMasterRespondsToPings() {
		assertThat(ClusterNodePoller.millisUntilTakeover(0, 6000, 0)).isEqualTo(700);
		assertThat(ClusterNodePoller.millisUntilTakeover(0, 6000, 1000)).isZero();
	}

}
