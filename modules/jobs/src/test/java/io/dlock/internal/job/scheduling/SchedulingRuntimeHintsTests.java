package io.dlock.internal.job.scheduling;

import org.junit.jupiter.api.Test;

import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.predicate.RuntimeHintsPredicates;
import org.springframework.scheduling.config.Task;
import org.springframework.scheduling.support.CronTrigger;

import static org.assertj.core.api.Assertions.assertThat;

/** Tests for {@link SchedulingRuntimeHints}. */
class SchedulingRuntimeHintsTests {

	private final RuntimeHints hints = new RuntimeHints();

	SchedulingRuntimeHintsTests() {
		new SchedulingRuntimeHints().registerHints(this.hints, null);
	}

	@Test
	void zoneOfTriggerIsReadable() {
		assertThat(RuntimeHintsPredicates.reflection().onFieldAccess(CronTrigger.class, "zoneId")).accepts(this.hints);
	}

	@Test
	void tasksCanBeIdentified() {
		assertThat(RuntimeHintsPredicates.reflection()
			.onFieldAccess(new Task(System::gc).getRunnable().getClass(), "runnable")).accepts(this.hints);
		assertThat(RuntimeHintsPredicates.reflection().onType(Runnable.class)).accepts(this.hints);
	}

}
