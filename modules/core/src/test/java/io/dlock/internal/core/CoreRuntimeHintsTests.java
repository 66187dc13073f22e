package io.dlock.internal.core;

import io.dlock.event.LockAcquiredEvent;
import io.dlock.event.LockFailedEvent;
import io.dlock.event.LockListeningEvent;
import io.dlock.event.LockLostEvent;
import io.dlock.event.LockReleasedEvent;
import org.junit.jupiter.api.Test;

import org.springframework.aot.hint.MemberCategory;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.predicate.RuntimeHintsPredicates;

import static org.assertj.core.api.Assertions.assertThat;

/** Tests for {@link CoreRuntimeHints}. */
class CoreRuntimeHintsTests {

	private final RuntimeHints hints = new RuntimeHints();

	CoreRuntimeHintsTests() {
		new CoreRuntimeHints().registerHints(this.hints, null);
	}

	@Test
	void versionIsIncluded() {
		assertThat(RuntimeHintsPredicates.resource().forResource("io/dlock/internal/core/version.txt"))
			.accepts(this.hints);
	}

	@Test
	void conditionsCanReadEvents() {
		assertThat(RuntimeHintsPredicates.reflection()
			.onType(LockAcquiredEvent.class)
			.withMemberCategory(MemberCategory.INVOKE_PUBLIC_METHODS)).accepts(this.hints);
		assertThat(RuntimeHintsPredicates.reflection()
			.onType(LockFailedEvent.class)
			.withMemberCategory(MemberCategory.INVOKE_PUBLIC_METHODS)).accepts(this.hints);
		assertThat(RuntimeHintsPredicates.reflection()
			.onType(LockListeningEvent.class)
			.withMemberCategory(MemberCategory.INVOKE_PUBLIC_METHODS)).accepts(this.hints);
		assertThat(RuntimeHintsPredicates.reflection()
			.onType(LockLostEvent.class)
			.withMemberCategory(MemberCategory.INVOKE_PUBLIC_METHODS)).accepts(this.hints);
		assertThat(RuntimeHintsPredicates.reflection()
			.onType(LockReleasedEvent.class)
			.withMemberCategory(MemberCategory.INVOKE_PUBLIC_METHODS)).accepts(this.hints);
	}

}
