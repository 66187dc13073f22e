package io.dlock.sample.demo;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link SentinelLauncher}.
 */
class SentinelLauncherTests {

	@Test
	void documentationRecommendsSameSettings() throws IOException {
		String guides = Files.readString(Path.of("../docs/operations/redis.md"))
				+ Files.readString(Path.of("../docs/operations/sentinel.md"));
		assertThat(guides.lines()).containsAll(SentinelLauncher.SERVER_SETTINGS.lines().toList())
			.containsAll(SentinelLauncher.sentinelSettings(6379).lines().toList());
	}

}
