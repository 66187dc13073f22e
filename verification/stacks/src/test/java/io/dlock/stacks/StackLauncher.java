package io.dlock.stacks;

import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.regex.Pattern;

import io.dlock.stacks.scenario.Database;
import io.dlock.stacks.scenario.Plan;
import io.dlock.stacks.scenario.Report;
import io.dlock.stacks.scenario.Scenario;
import io.dlock.stacks.scenario.ScenarioRunner;
import io.dlock.testing.ChildJvm;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.RedisServer;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.opentest4j.TestAbortedException;

import org.springframework.util.FileSystemUtils;

/**
 * Runs each stack in a separate JVM, two at a time. All stacks share one Redis and one
 * server per database. A JVM's output is in its directory below {@code target/stacks}.
 */
final class StackLauncher implements AutoCloseable {

	/** A JVM that runs for longer has stalled. */
	private static final Duration TIMEOUT = Duration.ofMinutes(6);

	/** A sharded stack has a pool for each shard and instance. */
	private static final int MAX_CONNECTIONS = 300;

	private final RedisServer redis = RedisServer.start();

	private final Map<Database, DatabaseServer> servers = new EnumMap<>(Database.class);

	private final ExecutorService executor = Executors.newFixedThreadPool(2);

	private final Map<Stack, Future<Map<Database, Report>>> runs = new HashMap<>();

	/** Returns the stacks whose name matches {@code -Dstack}, by default all. */
	static List<Stack> select(List<Stack> stacks) {
		Pattern filter = Pattern.compile(System.getProperty("stack", ""));
		return stacks.stream().filter((stack) -> filter.matcher(stack.toString()).find()).toList();
	}

	/** Starts a stack as soon as it is its turn. */
	void submit(Stack stack, List<Scenario> scenarios, boolean withControl) {
		Map<Database, Integer> ports = new EnumMap<>(Database.class);
		for (Database database : stack.databases()) {
			ports.put(database, this.servers.computeIfAbsent(database, StackLauncher::startServer).port());
		}
		Plan plan = new Plan("shop%sx".formatted(this.runs.size()), stack.allProperties(), stack.shards(),
				stack.hasLocksInDatabase(), this.redis.port(), ports, scenarios, withControl);
		this.runs.put(stack, this.executor.submit(() -> run(stack, plan)));
	}

	/** Waits for a stack that has been submitted. */
	Report report(Stack stack, Database database) throws InterruptedException, ExecutionException {
		return this.runs.get(stack).get().get(database);
	}

	private static DatabaseServer startServer(Database database) {
		return switch (database) {
			case POSTGRESQL -> startPostgres();
			case MYSQL -> startMySql();
		};
	}

	private static DatabaseServer startPostgres() {
		DatabaseServer server = DatabaseServer.start("postgres");
		if (server.url().startsWith("jdbc:h2:")) {
			server.close();
			throw new TestAbortedException(DatabaseServer.NO_POSTGRES);
		}
		server.execute("ALTER SYSTEM SET max_connections = " + MAX_CONNECTIONS);
		server.crash();
		server.restart();
		return server;
	}

	private static DatabaseServer startMySql() {
		DatabaseServer server = DatabaseServer.start("mysql");
		server.execute("SET GLOBAL max_connections = " + MAX_CONNECTIONS);
		return server;
	}

	@SuppressWarnings("unchecked")
	private static Map<Database, Report> run(Stack stack, Plan plan) throws Exception {
		Path directory = Path.of("target", "stacks", stack.toString().replace("`", "").replaceAll("\\W+", "-"));
		FileSystemUtils.deleteRecursively(directory);
		Path log = Files.createDirectories(directory).resolve("output.log");
		List<String> command = new ArrayList<>();
		command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
		command.addAll(ChildJvm.compilerOptions());
		command.addAll(List.of("-XX:+UseSerialGC", "-Xms256m", "-Xmx768m", "-XX:MetaspaceSize=256m",
				"--enable-native-access=ALL-UNNAMED", "--sun-misc-unsafe-memory-access=allow", "-cp",
				stack.classPath().toOption(), ScenarioRunner.class.getName()));
		Process process = new ProcessBuilder(command).directory(directory.toFile())
			.redirectErrorStream(true)
			.redirectOutput(log.toFile())
			.start();
		try {
			try (ObjectOutputStream input = new ObjectOutputStream(process.getOutputStream())) {
				input.writeObject(plan);
			}
			boolean exited = process.waitFor(TIMEOUT);
			if (!exited || process.exitValue() != 0) {
				List<String> lines = Files.readAllLines(log, StandardCharsets.ISO_8859_1);
				throw new AssertionError(
						"Stack '%s' %s. The end of %s is:%n%s".formatted(stack, exited ? "failed" : "stalled", log,
								String.join("\n", lines.subList(Math.max(0, lines.size() - 60), lines.size()))));
			}
		}
		finally {
			process.destroyForcibly();
		}
		try (ObjectInputStream reports = new ObjectInputStream(
				Files.newInputStream(directory.resolve(ScenarioRunner.REPORTS)))) {
			return (Map<Database, Report>) reports.readObject();
		}
	}

	@Override
	public void close() {
		this.executor.shutdownNow();
		this.executor.close();
		this.servers.values().forEach(DatabaseServer::close);
		this.redis.close();
	}

	/** Gives all test classes the same launcher, which JUnit closes after the last. */
	static final class Resolver implements ParameterResolver {

		@Override
		public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
			return parameter.getParameter().getType() == StackLauncher.class;
		}

		@Override
		public StackLauncher resolveParameter(ParameterContext parameter, ExtensionContext context) {
			return context.getRoot()
				.getStore(Namespace.GLOBAL)
				.computeIfAbsent(StackLauncher.class, (_) -> new StackLauncher(), StackLauncher.class);
		}

	}

}
