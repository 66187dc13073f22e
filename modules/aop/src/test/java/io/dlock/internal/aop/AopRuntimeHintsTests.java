package io.dlock.internal.aop;

import java.util.concurrent.CompletableFuture;

import org.junit.jupiter.api.Test;

import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.predicate.RuntimeHintsPredicates;
import org.springframework.transaction.annotation.AnnotationTransactionAttributeSource;

import static org.assertj.core.api.Assertions.assertThat;

/** Tests for {@link AopRuntimeHints}. */
class AopRuntimeHintsTests {

	private final RuntimeHints hints = new RuntimeHints();

	AopRuntimeHintsTests() {
		new AopRuntimeHints().registerHints(this.hints, null);
	}

	@Test
	void transactionsAreDetected() {
		assertThat(RuntimeHintsPredicates.reflection().onType(AnnotationTransactionAttributeSource.class))
			.accepts(this.hints);
	}

	@Test
	void futuresCanBeInspected() {
		assertThat(RuntimeHintsPredicates.reflection().onType(CompletableFuture.class)).accepts(this.hints);
	}

}
