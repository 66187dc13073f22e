package io.dlock.testing;

import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Map;

import org.junit.jupiter.api.Test;
import org.yaml.snakeyaml.Yaml;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Keeps {@link SentinelSet}, {@code docker-compose.yml} and the documentation in step, so
 * that the fault tests run with the recommended settings.
 */
class SentinelSetTests {

	@Test
	void serversAreConfiguredAsInComposeFile() throws IOException {
		assertThat(composeCommands("redis-server")).hasSize(1 + SentinelSet.REPLICAS)
			.map((command) -> command.replaceAll("redis-server --port \\d+ | --replicaof \\S+ \\d+", ""))
			.containsOnly(SentinelSet.SERVER_OPTIONS);
	}

	@Test
	void sentinelsAreConfiguredAsInComposeFile() throws IOException {
		assertThat(composeCommands("redis-sentinel")).hasSize(SentinelSet.SENTINELS)
			.map((command) -> command.lines().filter((line) -> line.startsWith("sentinel ")).toList())
			.containsOnly(sentinelSettings());
	}

	@Test
	void documentationRecommendsSameSettings() throws IOException {
		List<String> lines = Files.readAllLines(ProjectFiles.resolve("docs/operations/redis.md"));
		assertThat(lines).contains(SentinelSet.SERVER_OPTIONS.substring(2).split(" --"))
			.containsAll(sentinelSettings());
	}

	private static List<String> sentinelSettings() {
		return SentinelSet.sentinelConfiguration(6379).lines().toList();
	}

	/** Returns the commands of the default services that run the given program. */
	private static List<String> composeCommands(String program) throws IOException {
		Map<String, Map<String, Map<String, Object>>> file = new Yaml()
			.load(Files.readString(ProjectFiles.resolve("docker-compose.yml")));
		return file.get("services")
			.values()
			.stream()
			.filter((service) -> !service.containsKey("profiles"))
			.map((service) -> service.get("command").toString())
			.filter((command) -> command.contains(program))
			.toList();
	}

}
