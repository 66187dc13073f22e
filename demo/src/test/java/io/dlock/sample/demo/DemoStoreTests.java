package io.dlock.sample.demo;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.contentOf;

/**
 * Tests for {@link DemoStore}. Each test runs in a JVM whose {@code PATH} contains only
 * the programs that the test installs.
 */
@Tag("slow")
@DisabledOnOs(value = OS.WINDOWS, disabledReason = "Requires a POSIX shell")
@Tag("starters")
class DemoStoreTests {

	private static final String FALLBACK = "Selected H2 (Redis is not available)";

	@TempDir
	private Path path;

	/** Simulates a checkout, so that the tests do not use the Redis of the real one. */
	@BeforeEach
	void copyInstaller() throws IOException {
		Path copy = this.path.resolve(CondaInstaller.SOURCE_FILE);
		Files.createDirectories(copy.getParent());
		Files.copy(Path.of("..", CondaInstaller.SOURCE_FILE), copy);
	}

	@Test
	void selectWhenRedisServerIsBrokenUsesValkeyAndStopsItOnExit() throws Exception {
		installScript("redis-server", "exit 1");
		installScript("valkey-server", "exec '" + Programs.redisServer() + "' \"$@\"");
		String output = select();
		assertThat(output).contains("Selected Redis Sentinel (valkey-server)");
		assertThat(
				Pattern.compile("-ports=([\\d,]+)").matcher(Files.readString(this.path.resolve("options"))).results())
			.flatMap((ports) -> List.of(ports.group(1).split(",")))
			.hasSize(6)
			.noneMatch((port) -> Ports.isOpen(RedisNode.HOST, Integer.parseInt(port)));
	}

	@Test
	void selectWithoutRedisOrDockerInstallsRedisFromCondaForge() throws Exception {
		installScript("mamba",
				"/bin/mkdir -p \"$4/bin\"; /bin/ln -s '%s' \"$4/bin/redis-server\"".formatted(Programs.redisServer()));
		assertThat(select()).hasLineCount(2).contains("Installing Redis", "Selected Redis Sentinel (conda-forge)");
	}

	@Test
	void selectPrefersDockerToCondaForgeAndRemovesContainerOnExit() throws Exception {
		installScript("conda", "exit 1");
		// The name of the container ends with its port.
		installScript("docker", "case $1 in run) exec '%s' --bind 127.0.0.1 --port ${4##*-} ;; rm) : > removed ;; esac"
			.formatted(Programs.redisServer()));
		assertThat(select()).startsWith("Selected Redis (Docker container");
		assertThat(this.path.resolve("removed")).exists();
	}

	@Test
	void selectWhenInstallationFailsFallsBackToH2() throws Exception {
		installScript("conda", "exit 1");
		assertThat(select()).contains(FALLBACK, "conda-forge: the installation failed", "install.log");
	}

	@Test
	void selectWhenDockerDaemonIsNotRunningFallsBackToH2() throws Exception {
		installScript("docker", "exit 1");
		assertThat(select()).contains(FALLBACK, "redis-server: not found", "docker: the daemon is not running",
				"conda-forge: no micromamba");
	}

	@Test
	void selectWhenPullHangsFallsBackToH2() throws Exception {
		installScript("docker", "case $1 in version) ;; pull) exec /bin/sleep 600 ;; *) exit 1 ;; esac");
		assertThat(select()).contains(FALLBACK, "docker: the pull stalled");
	}

	@Test
	void selectWhenStoreIsConfiguredDoesNotStartRedis() throws Exception {
		assertThat(select("--dlock.store=jdbc")).isEqualToIgnoringNewLines("Selected H2");
		assertThat(select("--dlock.host=redis.example")).isEqualToIgnoringNewLines("Selected Redis (external server)");
		assertThat(select("--dlock.url=redis://redis.example"))
			.isEqualToIgnoringNewLines("Selected Redis (external server)");
	}

	@Test
	void selectWhenSentinelsAreUnreachableFails() throws Exception {
		assertThat(select("--spring.profiles.active=sentinel",
				"--dlock.sentinel.nodes=127.0.0.1:" + Ports.findEphemeral(1).get(0)))
			.contains("docker compose up -d")
			.doesNotContain("Selected");
	}

	private void installScript(String name, String script) throws IOException {
		Path file = Files.writeString(this.path.resolve(name), "#!/bin/sh\n" + script + "\n");
		Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwx------"));
	}

	private String select(String... args) throws Exception {
		List<String> command = new ArrayList<>(
				List.of(Path.of(System.getProperty("java.home"), "bin", "java").toString(), "-XX:TieredStopAtLevel=1",
						"-cp", System.getProperty("java.class.path"), Main.class.getName()));
		command.addAll(List.of(args));
		Path output = this.path.resolve("output");
		ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(output.toFile());
		builder.directory(this.path.toFile());
		builder.environment().clear();
		builder.environment().put("PATH", this.path.toString());
		Process process = builder.start();
		try {
			assertThat(process.onExit()).succeedsWithin(1, TimeUnit.MINUTES);
		}
		finally {
			process.destroy();
		}
		return contentOf(output.toFile());
	}

	static final class Main {

		public static void main(String[] args) throws Exception {
			DemoStore store = DemoStore.select(args);
			Files.write(Path.of("options"), store.jvmOptions());
			System.out.println("Selected " + store.description());
		}

	}

}
