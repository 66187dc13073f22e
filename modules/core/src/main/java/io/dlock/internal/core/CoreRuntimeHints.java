package io.dlock.internal.core;

import java.util.stream.Stream;

import io.dlock.event.LockAcquiredEvent;
import io.dlock.event.LockFailedEvent;
import io.dlock.event.LockListeningEvent;
import io.dlock.event.LockLostEvent;
import io.dlock.event.LockReleasedEvent;
import org.jspecify.annotations.Nullable;

import org.springframework.aot.hint.MemberCategory;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;

/** Registers the version, and the events that the conditions of listeners read. */
class CoreRuntimeHints implements RuntimeHintsRegistrar {

	@Override
	public void registerHints(RuntimeHints hints, @Nullable ClassLoader classLoader) {
		hints.resources().registerPattern("io/dlock/internal/core/version.txt");
		Stream
			.of(LockAcquiredEvent.class, LockFailedEvent.class, LockListeningEvent.class, LockLostEvent.class,
					LockReleasedEvent.class)
			.forEach((type) -> hints.reflection().registerType(type, MemberCategory.INVOKE_PUBLIC_METHODS));
	}

}
