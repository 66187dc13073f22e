package io.dlock;

import java.time.Duration;

import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatNullPointerException;

/**
 * Tests for {@link LockOptions}.
 */
class LockOptionsTests {

	private static final Duration MINUTE = Duration.ofMinutes(1);

	private static final Duration HOUR = Duration.ofHours(1);

	@Test
	void copiesRetainOtherOptionsAndLeaveOriginalUnchanged() {
		LockOptions options = LockOptions.defaults().withUntilCommit(false).withTtl(MINUTE).withMaxHold(HOUR);
		assertThat(options).returns(MINUTE, LockOptions::ttl)
			.returns(HOUR, LockOptions::maxHold)
			.returns(false, LockOptions::untilCommit);
		assertThat(LockOptions.defaults()).hasToString("LockOptions[ttl=null, maxHold=null, untilCommit=true]");
	}

	@Test
	void equalsComparesAllOptions() {
		LockOptions options = LockOptions.defaults().withTtl(MINUTE).withMaxHold(HOUR);
		LockOptions same = LockOptions.defaults().withMaxHold(HOUR).withTtl(MINUTE);
		assertThat(options).isEqualTo(same)
			.hasSameHashCodeAs(same)
			.isNotIn(options.withTtl(HOUR), options.withMaxHold(MINUTE), options.withUntilCommit(false));
	}

	@Test
	void invalidDurationThrowsException() {
		LockOptions options = LockOptions.defaults();
		assertThatIllegalArgumentException().isThrownBy(() -> options.withTtl(Duration.ofMillis(99)))
			.withMessageContaining("at least 100 ms");
		assertThatIllegalArgumentException().isThrownBy(() -> options.withMaxHold(Duration.ZERO))
			.withMessageContaining("must be positive");
		assertThatIllegalArgumentException().isThrownBy(() -> options.withTtl(Duration.ofDays(1000)))
			.withMessageContaining("at most");
	}

	@Test
	void nullDurationThrowsException() {
		assertThatNullPointerException().isThrownBy(() -> LockOptions.defaults().withTtl(null)).withMessage("ttl");
		assertThatNullPointerException().isThrownBy(() -> LockOptions.defaults().withMaxHold(null))
			.withMessage("maxHold");
	}

}
