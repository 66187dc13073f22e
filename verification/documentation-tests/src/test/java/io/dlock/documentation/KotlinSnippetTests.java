package io.dlock.documentation;

import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that the Kotlin snippets of the documentation are part of {@code kotlin-tests},
 * which compiles them. The Kotlin compiler is too slow for the default build.
 */
class KotlinSnippetTests {

	private static final String EXAMPLES = "verification/compatibility/kotlin-tests/src/test/kotlin/io/dlock/coroutines/DocumentationExamples.kt";

	@Test
	void everySnippetIsCompiled() {
		String examples = Documentation.page(EXAMPLES);
		assertThat(Documentation.snippets("kotlin")).isNotEmpty()
			.allSatisfy((snippet) -> assertThat(examples).contains(snippet.text().indent(4)));
	}

}
