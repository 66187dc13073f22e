package io.dlock.internal.diagnostics;

import java.io.IOException;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link HostName}.
 */
class HostNameTests {

	private final Path file;

	HostNameTests(@TempDir Path directory) {
		this.file = directory.resolve("hostname");
	}

	@ParameterizedTest
	@ValueSource(strings = { "HOSTNAME", "COMPUTERNAME" })
	void findPrefersEnvironmentToLookup(String variable) {
		assertThat(HostName.find(Map.of(variable, "shop-7d9f"), this.file, () -> "resolved")).isEqualTo("shop-7d9f");
	}

	@Test
	void findPrefersKernelToEnvironment() throws IOException {
		Files.writeString(this.file, "shop-7d9f\n");
		assertThat(HostName.find(Map.of("HOSTNAME", "https://shop.example.com"), this.file, () -> "resolved"))
			.isEqualTo("shop-7d9f");
	}

	@Test
	void findWithoutOtherSourcesUsesLookup() {
		assertThat(HostName.find(Map.of("HOSTNAME", " "), this.file, () -> "resolved")).isEqualTo("resolved");
	}

	@Test
	void findWhenLookupHangsReturnsLocalhost() {
		CompletableFuture<String> response = new CompletableFuture<>();
		assertThat(HostName.find(Map.of(), this.file, response::get)).isEqualTo("localhost");
		response.complete("late");
	}

	@Test
	void findWhenLookupFailsReturnsLocalhost() {
		assertThat(HostName.find(Map.of(), this.file, () -> {
			throw new UnknownHostException("laptop");
		})).isEqualTo("localhost");
	}

	@Test
	void getFindsNameOnlyOnce() {
		assertThat(HostName.get()).isNotBlank().isSameAs(HostName.get());
	}

}
