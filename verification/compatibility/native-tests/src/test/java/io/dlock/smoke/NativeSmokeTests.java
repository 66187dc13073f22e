package io.dlock.smoke;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

import io.dlock.testing.DatabaseServer;
import io.dlock.testing.PortAllocator;
import io.dlock.testing.SentinelSet;
import io.dlock.testing.ServerProcess;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.beans.factory.BeanCreationException;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests two instances of {@link SmokeApplication}, either as a native image or with AOT
 * on the JVM. The data is in PostgreSQL, and so are the locks unless they are in Redis.
 */
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Tag("aot")
class NativeSmokeTests {

	private static final String STORE = System.getProperty("smoke.store");

	private static final String IMAGE = System.getProperty("smoke.image", "");

	private static final HttpClient client = HttpClient.newHttpClient();

	private static final List<Instance> instances = new ArrayList<>();

	@AutoClose
	private static DatabaseServer database;

	@AutoClose
	private static SentinelSet sentinels;

	@BeforeAll
	static void start() {
		database = DatabaseServer.start("postgres");
		assertThat(database.url()).as(DatabaseServer.NO_POSTGRES).startsWith("jdbc:postgresql:");
		List<String> arguments = new ArrayList<>(List.of("--dlock.store=" + STORE));
		database.properties()
			.stream()
			.filter((property) -> property.startsWith("spring.datasource."))
			.forEach((property) -> arguments.add("--" + property));
		if (STORE.equals("redis")) {
			sentinels = SentinelSet.start();
			arguments.addAll(List.of("--dlock.sentinel.master=" + sentinels.masterName(),
					"--dlock.sentinel.nodes=" + String.join(",", sentinels.nodes()),
					"--dlock.fence.table=dlock_fence"));
		}
		instances.add(Instance.start(arguments));
		instances.add(Instance.start(arguments));
		instances.forEach(Instance::awaitReady);
	}

	@AfterAll
	static void stop() {
		for (Instance instance : instances) {
			System.out.println(instance.process().output());
			instance.process().close();
		}
	}

	@ParameterizedTest
	@CsvSource({ "callback, callback", "read-lock, catalog", "key-property, order:1", "key-accessor, invoice:2",
			"key-path, city:oslo", "key-bean, region:eu", "key-type, shard:3", "permit, true",
			"held-until-commit, true", "held-after-requires-new, false", "future, LockLostException",
			"future-with-cancel, LockLostException", "mono, true" })
	void probeReturnsExpectedResult(String probe, String expected) {
		assertThat(instances.get(0).send("GET", "/probes/" + probe)).as(probe).isEqualTo(expected);
	}

	@Test
	void beanOfUndeclaredClassDoesNotRunWithoutItsLock() {
		assertThat(instances.get(0).send("GET", "/probes/undeclared"))
			.startsWith(IMAGE.isEmpty() ? "undeclared" : BeanCreationException.class.getName());
	}

	@Test
	void concurrentTransactionsLoseNoUpdate() {
		database.execute("CREATE TABLE counter AS SELECT 0 AS total");
		List<CompletableFuture<String>> responses = IntStream.range(0, 40)
			.mapToObj((i) -> instances.get(i % 2).sendAsync("GET", "/probes/increment"))
			.toList();
		assertThat(responses).map(CompletableFuture::join).containsOnly("done");
		assertThat(database.queryForInt("SELECT total FROM counter")).isEqualTo(40);
		assertThat(database.queryForInt("SELECT count(*) FROM dlock_fence")).isPositive();
	}

	@ParameterizedTest
	@ValueSource(strings = { "Job report", "Job export" })
	void jobRunsOncePerScheduledTime(String job) {
		int before = lines(job).size();
		await().until(() -> lines(job).size() >= before + 2);
		assertThat(lines(job)).doesNotHaveDuplicates();
	}

	@ParameterizedTest
	@ValueSource(strings = { "Acquired imports", "Elected", "Relaying" })
	void oneInstanceLeads(String line) {
		await().untilAsserted(() -> assertThat(lines(line)).hasSize(1));
	}

	@ParameterizedTest
	@CsvSource(delimiter = '|', textBlock = """
			GET  | dlock                           | "version":"\\d
			GET  | dlock/locks                     | "key":"imports"
			GET  | dlock/jobs/report               | "status":"SUCCEEDED"
			GET  | dlock/jobs                      | "nextExecution":"\\d+-12-31T15:00
			GET  | dlock/workers                   | "runningSince"
			GET  | dlock/unknown                   | "message":"Unknown resource
			GET  | dlock/dashboard                 | "scanAge":"PT
			GET  | dlock/dashboard-locks.js        | function
			POST | dlock/jobs/yearly?action=pause  | "paused":true
			POST | dlock/jobs/yearly?action=resume | "paused":false
			GET  | health/dlock                    | "status":"UP"
			GET  | metrics                         | "dlock\\.
			""")
	void endpointResponds(String method, String path, String expected) {
		await().untilAsserted(
				() -> assertThat(instances.get(0).send(method, "/actuator/" + path)).containsPattern(expected));
	}

	@Test
	void browserReceivesDashboard() throws Exception {
		HttpRequest request = instances.get(0).request("/actuator/dlock").header("Accept", "text/html").build();
		assertThat(client.send(request, BodyHandlers.ofString()).body()).contains("dlock/dashboard.js");
	}

	@Test
	void operatorRunsReactiveJob() {
		assertThat(instances.get(0).send("POST", "/actuator/dlock/jobs/yearly?action=run")).contains("instanceId");
		await().until(() -> !lines("Job yearly").isEmpty());
	}

	@Test
	@Order(Order.DEFAULT + 1)
	@EnabledIfSystemProperty(named = "smoke.store", matches = "redis", disabledReason = "Requires -Dsmoke.store=redis")
	void locksFollowSentinelFailover() {
		sentinels.killMaster();
		for (Instance instance : instances) {
			await().untilAsserted(() -> assertThat(instance.send("GET", "/probes/callback")).isEqualTo("callback"));
		}
	}

	@Test
	@Order(Order.DEFAULT + 2)
	void otherInstanceTakesOverWhenLeaderStops() {
		Instance leader = await()
			.until(() -> instances.stream().filter(Instance::isLeader).findAny(), Optional::isPresent)
			.orElseThrow();
		leader.process().signal("TERM");
		await().until(instances.get(1 - instances.indexOf(leader))::isLeader);
		await().until(() -> !leader.process().isAlive());
		assertThat(leader.process().output()).contains("No longer holding imports");
	}

	private static List<String> lines(String prefix) {
		return instances.stream()
			.flatMap((instance) -> instance.process().output().lines())
			.filter((line) -> line.startsWith(prefix))
			.toList();
	}

	private record Instance(ServerProcess process, int port) {

		static Instance start(List<String> arguments) {
			Instance instance = new Instance(new ServerProcess("instance"), PortAllocator.freePort());
			List<String> jvm = List.of(Path.of(System.getProperty("java.home"), "bin", "java").toString(),
					"-XX:TieredStopAtLevel=1", "-Dspring.aot.enabled=true", "-jar",
					Path.of("target/smoke.jar").toAbsolutePath().toString());
			List<String> command = new ArrayList<>(IMAGE.isEmpty() ? jvm : List.of(IMAGE));
			command.addAll(arguments);
			command.add("--server.port=" + instance.port);
			instance.process.start(command);
			return instance;
		}

		void awaitReady() {
			await().atMost(Duration.ofMinutes(3))
				.failFast("The application has exited", () -> !this.process.isAlive())
				.until(() -> this.process.output().contains("Started SmokeApplication"));
			// dlock connects in the background, which is slow on a busy machine.
			await().until(() -> send("GET", "/actuator/health/dlock").contains("\"status\":\"UP\""));
		}

		boolean isLeader() {
			return send("GET", "/actuator/dlock").contains("\"imports\":true");
		}

		String send(String method, String path) {
			return sendAsync(method, path).join();
		}

		CompletableFuture<String> sendAsync(String method, String path) {
			HttpRequest request = request(path).header("Accept", "application/json")
				.header("Content-Type", "application/json")
				.method(method, BodyPublishers.noBody())
				.build();
			return client.sendAsync(request, BodyHandlers.ofString()).thenApply(HttpResponse::body);
		}

		HttpRequest.Builder request(String path) {
			return HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + this.port + path));
		}

	}

}
