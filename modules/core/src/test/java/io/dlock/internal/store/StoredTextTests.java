package io.dlock.internal.store;

import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link StoredText}.
 */
class StoredTextTests {

	@Test
	void logLineHasNoLineBreaksOrControlCharacters() {
		assertThat(StoredText.toLogLine("ERROR: denied\r\n  Detail: \u001b[31m\0a\u2028b\u0085c"))
			.isEqualTo("ERROR: denied Detail: ?[31m?a b c");
	}

	@Test
	void logLineKeepsBothEndsOfLongMessage() {
		assertThat(StoredText.toLogLine("Failed: " + "m".repeat(1 << 20) + ": set dlock.host")).hasSize(1000)
			.startsWith("Failed: m")
			.contains("m...m")
			.endsWith("m: set dlock.host");
	}

	@Test
	void logLineKeepsMessageOfModerateLengthWhole() {
		String message = "\uD834\uDD1E".repeat(400) + ".";
		assertThat(StoredText.toLogLine(message)).isEqualTo(message);
	}

	@Test
	void logLineAcceptsMissingMessage() {
		assertThat(StoredText.toLogLine(null)).isEqualTo("null");
	}

}
