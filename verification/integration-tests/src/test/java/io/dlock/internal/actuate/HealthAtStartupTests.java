package io.dlock.internal.actuate;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

import javax.sql.DataSource;

import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.autoconfigure.DlockHealthAutoConfiguration;
import io.dlock.testing.RedisServer;
import io.dlock.testing.ThreadPerTask;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for the first {@link LockHealthIndicator} of an application. The store responds
 * only after the application has started and the health check has begun.
 */
class HealthAtStartupTests {

	/** Keeps the first connection attempt running for as long as the store is paused. */
	private static final String[] LONG_TIMEOUTS = { "dlock.connect-timeout=1m", "dlock.command-timeout=1m" };

	private static final ApplicationContextRunner contextRunner = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class, DlockHealthAutoConfiguration.class))
		.withPropertyValues("dlock.store=redis")
		.withPropertyValues(LONG_TIMEOUTS);

	@AutoClose
	private static final RedisServer redis = RedisServer.start();

	/** On a busy machine, loading the client can take longer than a check waits. */
	@BeforeAll
	static void loadClient() {
		contextRunner.withPropertyValues("dlock.port=" + redis.port())
			.run((context) -> await().until(() -> health(context).getStatus().getCode().equals("UP")));
	}

	@Test
	void firstCheckWithHostAndPortIsUp() {
		assertFirstCheckIsUp(redis, "dlock.port=" + redis.port());
	}

	@Test
	void firstCheckWithSentinelIsUp() {
		try (RedisServer sentinel = RedisServer
			.startSentinel("sentinel monitor mymaster 127.0.0.1 " + redis.port() + " 1")) {
			assertFirstCheckIsUp(redis, "dlock.sentinel.master=mymaster", "dlock.sentinel.nodes=" + sentinel.address());
		}
	}

	@Test
	@Tag("slow")
	void firstCheckWithClusterIsUp() {
		try (RedisServer node = RedisServer.startWithSlots("--cluster-announce-ip", "127.0.0.1")) {
			assertFirstCheckIsUp(node, "dlock.cluster.nodes=" + node.address());
		}
	}

	@Test
	void firstCheckWithDatabaseIsUp() {
		PausedDataSource database = new PausedDataSource();
		contextRunner.withBean("lockDataSource", DataSource.class, () -> database)
			.withPropertyValues("dlock.store=jdbc")
			.run((context) -> assertThat(firstStatus(context, database::resume)).isEqualTo("UP"));
	}

	@Test
	void firstCheckWhenPasswordIsRejectedIsOutOfService() {
		contextRunner.withPropertyValues("dlock.port=" + redis.port(), "dlock.username=alice", "dlock.password=wrong")
			.run((context) -> {
				Health health = health(context);
				assertThat(health.getStatus().getCode()).isEqualTo("OUT_OF_SERVICE");
				assertThat(health.getDetails()).extractingByKey("reason").asString().contains("WRONGPASS");
			});
	}

	@Test
	@Tag("slow")
	@Tag("oldest")
	void waitingCheckInWebFluxBlocksNeitherEventLoopNorProbes() {
		redis.pause();
		try (ConfigurableApplicationContext context = startWebFluxApplication()) {
			assertThat(get(context, "/health/liveness").join()).isEqualTo(200);
			CompletableFuture<Integer> health = get(context, "/health");
			await().until(() -> health.isDone() || findWaitingCheck().isPresent());
			assertThat(findWaitingCheck().map(Thread::getName)).get().asString().startsWith("boundedElastic");
			assertThat(get(context, "/health/liveness").join()).isEqualTo(200);
			assertThat(get(context, "/health/readiness").join()).isEqualTo(200);
			assertThat(health).isNotDone();
			redis.resume();
			assertThat(health.join()).isEqualTo(200);
		}
		finally {
			redis.resume();
		}
	}

	private static Health health(ApplicationContext context) {
		return context.getBean("dlockHealthIndicator", HealthIndicator.class).health();
	}

	private static void assertFirstCheckIsUp(RedisServer server, String... properties) {
		server.pause();
		try {
			contextRunner.withPropertyValues(properties)
				.run((context) -> assertThat(firstStatus(context, server::resume)).isEqualTo("UP"));
		}
		finally {
			server.resume();
		}
	}

	private static String firstStatus(ApplicationContext context, Runnable resumeStore) {
		CompletableFuture<Health> check = CompletableFuture.supplyAsync(() -> health(context), ThreadPerTask.EXECUTOR);
		await().until(() -> check.isDone() || findWaitingCheck().isPresent());
		resumeStore.run();
		return check.join().getStatus().getCode();
	}

	private static Optional<Thread> findWaitingCheck() {
		return Thread.getAllStackTraces()
			.keySet()
			.stream()
			.filter((thread) -> thread.getState() == Thread.State.TIMED_WAITING)
			.filter((thread) -> Stream.of(thread.getStackTrace())
				.anyMatch((frame) -> frame.getClassName().equals(LockHealthIndicator.class.getName())))
			.findAny();
	}

	private static ConfigurableApplicationContext startWebFluxApplication() {
		return new SpringApplicationBuilder(Application.class).web(WebApplicationType.REACTIVE)
			.properties(LONG_TIMEOUTS)
			.run("--server.port=0", "--dlock.store=redis", "--dlock.port=" + redis.port(),
					"--management.endpoint.health.probes.enabled=true", "--management.health.redis.enabled=false",
					"--management.health.diskspace.enabled=false");
	}

	private static CompletableFuture<Integer> get(ApplicationContext context, String path) {
		String port = context.getEnvironment().getProperty("local.server.port");
		HttpRequest request = HttpRequest.newBuilder(URI.create("http://localhost:" + port + "/actuator" + path))
			.build();
		return CompletableFuture.supplyAsync(() -> {
			try {
				return HttpClient.newHttpClient().send(request, BodyHandlers.discarding()).statusCode();
			}
			catch (IOException | InterruptedException ex) {
				throw new IllegalStateException(ex);
			}
		}, ThreadPerTask.EXECUTOR);
	}

	@EnableAutoConfiguration
	static class Application {

	}

	/** Blocks the store's connections, but not the one that creates the schema. */
	public static class PausedDataSource extends DriverManagerDataSource {

		private final Thread startupThread = Thread.currentThread();

		private final CompletableFuture<Void> resumed = new CompletableFuture<>();

		PausedDataSource() {
			super("jdbc:h2:mem:health-at-startup;DB_CLOSE_DELAY=-1");
		}

		void resume() {
			this.resumed.complete(null);
		}

		/** As with HikariCP, the store obtains its connections from this property. */
		public DataSource getDataSource() {
			return new DriverManagerDataSource(getUrl()) {

				@Override
				public Connection getConnection() throws SQLException {
					if (!Thread.currentThread().equals(PausedDataSource.this.startupThread)) {
						PausedDataSource.this.resumed.join();
					}
					return super.getConnection();
				}

			};
		}

	}

}
