package io.dlock.internal.aop;

import java.util.stream.Stream;

import org.jspecify.annotations.Nullable;

import org.springframework.aot.hint.MemberCategory;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.aot.hint.TypeReference;

/** Registers the classes that this module detects or inspects. */
class AopRuntimeHints implements RuntimeHintsRegistrar {

	@Override
	public void registerHints(RuntimeHints hints, @Nullable ClassLoader classLoader) {
		Stream
			.of("java.util.concurrent.CompletableFuture", "reactor.core.publisher.Flux", "kotlin.reflect.full.KClasses",
					"kotlinx.coroutines.reactor.MonoKt", "org.springframework.transaction.reactive.TransactionContext",
					"org.springframework.transaction.annotation.AnnotationTransactionAttributeSource")
			.forEach((name) -> hints.reflection().registerType(TypeReference.of(name)));
		hints.reflection()
			.registerType(TypeReference.of("org.springframework.transaction.interceptor.TransactionAspectSupport"),
					MemberCategory.INVOKE_DECLARED_METHODS);
	}

}
