package io.dlock.internal.job.scheduling;

import org.jspecify.annotations.Nullable;

import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.aot.hint.TypeReference;
import org.springframework.scheduling.support.CronTrigger;

/** Registers the members of triggers and tasks that this package inspects. */
class SchedulingRuntimeHints implements RuntimeHintsRegistrar {

	@Override
	public void registerHints(RuntimeHints hints, @Nullable ClassLoader classLoader) {
		hints.reflection()
			.registerType(Runnable.class)
			.registerType(NamedTask.class, (type) -> type.withField("wrapper"))
			.registerType(CronTrigger.class, (type) -> type.withField("zoneId"));
		String wrapper = "org.springframework.scheduling.config.Task$OutcomeTrackingRunnable";
		hints.reflection().registerType(TypeReference.of(wrapper), (type) -> type.withField("runnable"));
	}

}
