package io.dlock.internal.transaction;

import org.junit.jupiter.api.Test;

import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.predicate.RuntimeHintsPredicates;

import static org.assertj.core.api.Assertions.assertThat;

/** Tests for {@link TransactionRuntimeHints}. */
class TransactionRuntimeHintsTests {

	private final RuntimeHints hints = new RuntimeHints();

	TransactionRuntimeHintsTests() {
		new TransactionRuntimeHints().registerHints(this.hints, null);
	}

	@Test
	void schemaIsIncluded() {
		assertThat(RuntimeHintsPredicates.resource().forResource("io/dlock/jdbc/schema-postgresql.sql"))
			.accepts(this.hints);
	}

}
