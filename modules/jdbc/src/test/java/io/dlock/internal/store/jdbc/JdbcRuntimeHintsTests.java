package io.dlock.internal.store.jdbc;

import com.zaxxer.hikari.HikariDataSource;
import org.junit.jupiter.api.Test;

import org.springframework.aot.hint.MemberCategory;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.predicate.RuntimeHintsPredicates;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.SimpleDriverDataSource;

import static org.assertj.core.api.Assertions.assertThat;

/** Tests for {@link JdbcRuntimeHints}. */
class JdbcRuntimeHintsTests {

	private final RuntimeHints hints = new RuntimeHints();

	JdbcRuntimeHintsTests() {
		new JdbcRuntimeHints().registerHints(this.hints, null);
	}

	@Test
	void settingsOfDataSourcesAreReadable() {
		assertThat(RuntimeHintsPredicates.reflection()
			.onType(HikariDataSource.class)
			.withMemberCategory(MemberCategory.INVOKE_PUBLIC_METHODS)).accepts(this.hints);
		assertThat(RuntimeHintsPredicates.reflection()
			.onType(DriverManagerDataSource.class)
			.withMemberCategory(MemberCategory.INVOKE_PUBLIC_METHODS)).accepts(this.hints);
		assertThat(RuntimeHintsPredicates.reflection()
			.onType(SimpleDriverDataSource.class)
			.withMemberCategory(MemberCategory.INVOKE_PUBLIC_METHODS)).accepts(this.hints);
	}

}
