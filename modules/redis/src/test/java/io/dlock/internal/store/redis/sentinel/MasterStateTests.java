package io.dlock.internal.store.redis.sentinel;

import java.util.Map;

import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link MasterState}.
 */
class MasterStateTests {

	@Test
	void missingNumberOfReplicasIsUnknown() {
		assertThat(MasterState.parse(Map.of(), 0).mayHaveReplica()).isTrue();
		assertThat(MasterState.parse(Map.of("num-slaves", "0"), 0).mayHaveReplica()).isFalse();
	}

	@Test
	void lastPingReplyIsMeasuredFromRequest() {
		assertThat(MasterState.parse(Map.of("last-ok-ping-reply", "2"), 5_000_000).heardMasterAt())
			.isEqualTo(3_000_000);
		assertThat(MasterState.parse(Map.of(), 5_000_000).heardMasterAt()).isNull();
	}

}
