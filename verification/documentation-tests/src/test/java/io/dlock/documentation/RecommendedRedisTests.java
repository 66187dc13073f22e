package io.dlock.documentation;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

import io.dlock.documentation.Documentation.Snippet;
import io.dlock.testing.PortAllocator;
import io.dlock.testing.RedisServer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

import org.springframework.core.io.Resource;
import org.springframework.core.io.support.PathMatchingResourcePatternResolver;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests that Redis and Sentinel start with the recommended configuration.
 */
class RecommendedRedisTests {

	private static final Pattern COMMAND = Pattern.compile("(?:call|read)\\('([A-Z]+)'");

	private static final Pattern INFO_FIELD = Pattern.compile("\\w+:\\w+");

	@TempDir
	private Path folder;

	static List<Snippet> conf() {
		return Documentation.snippets("conf");
	}

	@ParameterizedTest
	@MethodSource("conf")
	void serverStartsWithDocumentedConfiguration(Snippet snippet) throws IOException {
		assertThat(starts(snippet.text())).as(this::log).isTrue();
	}

	@Test
	void serverFailsWithInvalidConfiguration() throws IOException {
		assertThat(starts("maxmemory-policy never")).isFalse();
		assertThat(log()).contains("maxmemory-policy never");
	}

	@Test
	void documentedAclPermitsEveryScriptCommand() throws IOException {
		Set<String> commands = new TreeSet<>();
		for (Resource script : new PathMatchingResourcePatternResolver()
			.getResources("classpath*:io/dlock/internal/store/redis/*.lua")) {
			COMMAND.matcher(script.getContentAsString(StandardCharsets.UTF_8))
				.results()
				.forEach((match) -> commands.add("+" + match.group(1).toLowerCase(Locale.ROOT)));
		}
		assertThat(commands).contains("+get", "+publish");
		String acl = conf().stream()
			.filter((snippet) -> snippet.marker().equals("conf: rights"))
			.findFirst()
			.orElseThrow()
			.text();
		assertThat(acl.strip().split(" ")).contains(commands.toArray(String[]::new));
	}

	@Test
	void documentedCommandsEnableAppendOnlyFileWithoutLosingData() {
		// A slow snapshot postpones the rewrite, as it would with a large dataset.
		try (RedisServer redis = RedisServer.startFromFile("rdb-key-save-delay 200000")) {
			redis.cli("SET", "saved", "1");
			redis.cli("BGSAVE");
			redis.cli("SET", "unsaved", "2");
			Documentation.snippet("sh", "enable persistence").lines().forEach((line) -> execute(redis, line));
			redis.restart();
			assertThat(redis.cli("MGET", "saved", "unsaved").lines()).containsExactly("1", "2");
			assertThat(redis.cli("INFO", "persistence")).contains("aof_enabled:1");
		}
	}

	/** Repeats a command until its response contains the fields in its comment. */
	private static void execute(RedisServer redis, String line) {
		String[] command = line.replaceAll("^redis-cli | +#.*", "").split(" ", -1);
		List<String> fields = INFO_FIELD.matcher(line).results().map(MatchResult::group).toList();
		await().until(() -> redis.cli(command).lines().toList().containsAll(fields));
	}

	private boolean starts(String configuration) throws IOException {
		int port = PortAllocator.freePort();
		// The sentinel must not discover a Redis that happens to use the default port.
		String text = configuration.replace("redis-1.example.com", "localhost")
			.replaceAll(" (6379|6380) ", " " + PortAllocator.freePort() + " ")
				+ "\nport %s\nbind 127.0.0.1\ndir %s\n".formatted(port, this.folder);
		Path file = Files.writeString(this.folder.resolve("redis.conf"), text);
		List<String> command = new ArrayList<>(RedisServer.command(file.toString()));
		if (configuration.contains("sentinel monitor")) {
			command.add("--sentinel");
		}
		Process process = new ProcessBuilder(command).redirectErrorStream(true)
			.redirectOutput(this.folder.resolve("redis.log").toFile())
			.start();
		try {
			await().atMost(Duration.ofMinutes(1)).until(() -> !process.isAlive() || !PortAllocator.isUnused(port));
			return process.isAlive();
		}
		finally {
			process.destroyForcibly().onExit().join();
		}
	}

	private String log() {
		try {
			return Files.readString(this.folder.resolve("redis.log"));
		}
		catch (IOException ex) {
			return ex.toString();
		}
	}

}
