package io.dlock.documentation;

import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import io.dlock.LossReason;
import io.dlock.annotation.SingletonJob;
import io.dlock.testing.PortAllocator;
import io.dlock.testing.ProjectFiles;
import io.dlock.testing.RedisServer;
import io.lettuce.core.RedisClient;
import io.lettuce.core.ScriptOutputType;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.scheduling.annotation.Scheduled;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests that the {@code redis-cli} commands of {@code docs/operations/troubleshooting.md}
 * return data, and that the log messages it quotes exist.
 */
class TroubleshootingGuideTests {

	private static final PathMatcher SOURCES = FileSystems.getDefault().getPathMatcher("glob:**/src/main/java/**.java");

	private static final Pattern COMMAND = Pattern.compile("redis-cli ([a-z][^`\n]+)");

	/** Matches the first column of the table of log messages. */
	private static final Pattern MESSAGES = Pattern.compile("(?m)^\\| (`.*?`) \\|");

	@Test
	void everyQuotedMessageExistsInSource() throws IOException {
		String page = Documentation.page("docs/operations/troubleshooting.md");
		String code = code();
		assertThat(MESSAGES.matcher(page.substring(page.indexOf("## Log messages"))).results()).isNotEmpty()
			.flatMap((row) -> List.of(row.group(1).replaceAll("^`|`$", "").split("`[^`]+`")))
			.allSatisfy((message) -> assertThat(pattern(message).matcher(code).find()).isTrue());
	}

	/** Returns the source code with concatenated string literals joined. */
	private static String code() throws IOException {
		try (Stream<Path> autoconfigure = Files.walk(ProjectFiles.resolve("lock-autoconfigure/src"));
				Stream<Path> modules = Files.walk(ProjectFiles.resolve("modules"))) {
			StringBuilder code = new StringBuilder();
			for (Path file : Stream.concat(autoconfigure, modules).filter(SOURCES::matches).toList()) {
				code.append(Files.readString(file));
			}
			return code.toString().replaceAll("\"\\s*\\+\\s*\"|\\\\\n\\s*", "");
		}
	}

	/** Treats each ellipsis and each loss reason as a wildcard. */
	private static Pattern pattern(String message) {
		String general = message;
		for (LossReason reason : LossReason.values()) {
			general = general.replace(reason.name().toLowerCase(Locale.ROOT), "…");
		}
		// The pattern must start with a literal, or matching takes minutes.
		return Pattern.compile(Stream.of(general.split("'?…'?"))
			.filter((text) -> !text.isEmpty())
			.map(Pattern::quote)
			.collect(Collectors.joining("[^\"\n]*")));
	}

	@Test
	@Tag("slow")
	void everyCommandReturnsData() throws IOException {
		List<String> commands = COMMAND.matcher(Documentation.page("docs/operations/troubleshooting.md"))
			.results()
			.map((match) -> match.group(1).replace("'", ""))
			.toList();
		assertThat(commands).isNotEmpty();
		int port = PortAllocator.freePort();
		Process server = new ProcessBuilder(RedisServer.command("--port", "" + port, "--save", "")).start();
		try (ConfigurableApplicationContext leader = start(port);
				ConfigurableApplicationContext follower = start(port);
				RedisClient redis = RedisClient.create("redis://127.0.0.1:" + port)) {
			await().atMost(Duration.ofMinutes(1))
				.untilAsserted(() -> assertThat(commands)
					.allSatisfy((command) -> assertThat(json(redis, command)).isNotIn("false", "{}", "-2")));
		}
		finally {
			server.destroyForcibly().onExit().join();
		}
	}

	private static ConfigurableApplicationContext start(int port) {
		return new SpringApplicationBuilder(EmptyApplication.class, Report.class).web(WebApplicationType.NONE)
			.run("--dlock.store=redis", "--dlock.host=127.0.0.1", "--dlock.port=" + port,
					"--dlock.leader-election.keys=imports");
	}

	private static String json(RedisClient redis, String command) {
		return redis.connect()
			.sync()
			.eval("return cjson.encode(redis.call(unpack(ARGV)))", ScriptOutputType.VALUE, new String[0],
					command.split(" "));
	}

	static class Report {

		@SingletonJob("report")
		@Scheduled(cron = "* * * * * *")
		void write() {
		}

	}

}
