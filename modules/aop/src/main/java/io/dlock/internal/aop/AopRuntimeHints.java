package io.dlock.internal.aop;

import java.util.List;
import java.util.stream.Stream;

import org.jspecify.annotations.Nullable;

import org.springframework.aot.hint.MemberCategory;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.aot.hint.TypeHint;
import org.springframework.aot.hint.TypeReference;

/** Registers the classes that this module detects, inspects or proxies. */
class AopRuntimeHints implements RuntimeHintsRegistrar {

	@Override
	public void registerHints(RuntimeHints hints, @Nullable ClassLoader classLoader) {
		Stream
			.of("java.util.concurrent.CompletableFuture", "reactor.core.publisher.Flux", "kotlin.reflect.full.KClasses",
					"kotlinx.coroutines.reactor.MonoKt", "org.springframework.transaction.reactive.TransactionContext",
					"org.springframework.transaction.annotation.AnnotationTransactionAttributeSource")
			.forEach((name) -> hints.reflection().registerType(TypeReference.of(name)));
		for (String name : List.of("Connection", "Statement", "Batch")) {
			TypeReference type = TypeReference.of("io.r2dbc.spi." + name);
			TypeReference wrapped = TypeReference.of("io.r2dbc.spi.Wrapped");
			hints.proxies().registerJdkProxy(type).registerJdkProxy(type, wrapped);
			hints.reflection()
				.registerTypes(List.of(type, wrapped), TypeHint.builtWith(MemberCategory.INVOKE_PUBLIC_METHODS));
		}
	}

}
