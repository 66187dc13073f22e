package io.dlock.sample.demo;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

import io.dlock.LockRegistry;
import io.lettuce.core.RedisClient;
import io.lettuce.core.sentinel.api.sync.RedisSentinelCommands;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.yaml.snakeyaml.Yaml;

import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.context.config.ConfigDataEnvironmentPostProcessor;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.StandardEnvironment;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests the {@code sentinel} profile against the services of {@code docker-compose.yml},
 * whose commands run as local processes.
 */
@Tag("slow")
@Tag("starters")
class DockerComposeTests {

	private static final Pattern PORT = Pattern.compile("\\b2?63(79|80|81)\\b");

	@TempDir
	private Path workspace;

	/** Replacements for the ports in the file, which may be in use on this machine. */
	private final Map<String, String> ports = new HashMap<>();

	private final Map<String, Process> services = new HashMap<>();

	@AfterEach
	void stop() {
		this.services.values().forEach((service) -> service.destroyForcibly().onExit().join());
	}

	@Test
	@SuppressWarnings("unchecked")
	void sentinelProfileAcquiresLocksAfterMasterIsKilled() throws IOException {
		for (String name : List.of("redis-server", "redis-sentinel")) {
			Files.createSymbolicLink(this.workspace.resolve(name), Programs.redisServer());
		}
		Map<String, Object> file = new Yaml().load(Files.readString(Path.of("..", "docker-compose.yml")));
		for (var service : ((Map<String, Map<String, Object>>) file.get("services")).entrySet()) {
			if (!service.getValue().containsKey("profiles")) {
				start(service.getKey(), service.getValue());
			}
		}
		assertThat(this.services).hasSize(6);
		try (ConfigurableApplicationContext application = new SpringApplicationBuilder(EmptyApplication.class)
			.web(WebApplicationType.NONE)
			.run("--spring.profiles.active=sentinel", "--dlock.leader-election.keys=",
					"--dlock.sentinel.nodes=" + withFreePorts(sentinelNodesOfProfile()))) {
			LockRegistry locks = application.getBean(LockRegistry.class);
			awaitLock(locks);
			assertThat(this.ports).as("ports of the services and the profile").hasSize(6);
			awaitDiscovery();
			this.services.get("master").destroyForcibly().onExit().join();
			awaitLock(locks);
		}
	}

	private static String sentinelNodesOfProfile() {
		StandardEnvironment environment = new StandardEnvironment();
		ConfigDataEnvironmentPostProcessor.applyTo(environment, null, null, "sentinel");
		return String.join(",",
				Binder.get(environment).bind("dlock.sentinel.nodes", Bindable.listOf(String.class)).get());
	}

	/** A sentinel learns of the replicas only from the master, every 10 seconds. */
	private void awaitDiscovery() {
		for (String port : List.of("26379", "26380", "26381")) {
			try (RedisClient client = RedisClient.create("redis://127.0.0.1:" + this.ports.get(port))) {
				RedisSentinelCommands<String, String> sentinel = client.connectSentinel().sync();
				await().atMost(Duration.ofMinutes(1)).until(() -> sentinel.info().contains("slaves=2,sentinels=3"));
			}
		}
	}

	private static void awaitLock(LockRegistry locks) {
		await().ignoreExceptions()
			.until(() -> locks.obtain("orders").tryCall(Duration.ofSeconds(1), () -> true).orElse(false));
	}

	private void start(String name, Map<String, Object> service) throws IOException {
		List<String> command = new ArrayList<>(List.of("env", "PATH=" + this.workspace + ":" + System.getenv("PATH")));
		command.addAll(
				(service.get("command") instanceof List<?> arguments) ? arguments.stream().map(String::valueOf).toList()
						: List.of(service.get("command").toString().split(" ")));
		Path directory = Files.createDirectory(this.workspace.resolve(name));
		ProcessBuilder builder = new ProcessBuilder(command.stream().map(this::withFreePorts).toList())
			.directory(directory.toFile())
			.redirectErrorStream(true)
			.redirectOutput(directory.resolve("log").toFile());
		((Map<?, ?>) service.get("environment"))
			.forEach((key, value) -> builder.environment().put(key.toString(), withFreePorts(value.toString())));
		builder.environment().put("LC_ALL", "C");
		this.services.put(name, builder.start());
	}

	private String withFreePorts(String text) {
		return PORT.matcher(text.replace("$$", "$"))
			.replaceAll((port) -> this.ports.computeIfAbsent(port.group(), (key) -> "" + FreePort.find()));
	}

}
