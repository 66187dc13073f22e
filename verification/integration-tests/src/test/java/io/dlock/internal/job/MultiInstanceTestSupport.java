package io.dlock.internal.job;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

import io.dlock.testing.DatabaseServer;
import io.dlock.testing.RedisServer;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import io.dlock.testing.application.TestScheduling;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.util.ObjectUtils;

import static org.awaitility.Awaitility.await;

/**
 * Base class for tests of scheduled jobs on several instances that share a Redis server.
 * With {@code -Ddatabase}, they share a database, and tests that need Redis are skipped.
 */
abstract class MultiInstanceTestSupport {

	static RedisServer server;

	private static @Nullable DatabaseServer database;

	@RegisterExtension
	final TestApplications applications = new TestApplications(Duration.ofSeconds(2), Duration.ofSeconds(2));

	final ExecutionRecorder executions = this.applications.registerBean(new ExecutionRecorder(server, database));

	final List<TestApplication> nodes = new ArrayList<>();

	/** Further properties of the instances that a test starts. */
	final List<String> properties = new ArrayList<>();

	@BeforeAll
	static void startServer() {
		database = DatabaseServer.isSelected() ? DatabaseServer.start() : null;
		server = (database == null) ? RedisServer.start() : DatabaseServer.NO_REDIS;
	}

	@AfterAll
	static void stopServer() {
		if (database != null) {
			database.close();
		}
		else {
			server.close();
		}
	}

	@BeforeEach
	void clear() {
		if (database != null) {
			database.execute("DROP TABLE IF EXISTS dlock_locks", "DROP TABLE IF EXISTS dlock_fence");
		}
		else {
			server.cli("FLUSHALL");
		}
		this.applications.redisLosesWrites();
	}

	final void closeNodes() {
		this.nodes.forEach(TestApplication::close);
	}

	final TestApplication start(Duration clockSkew, Class<?>... components) {
		List<String> settings = new ArrayList<>(
				(database != null) ? database.properties() : TestApplications.storeProperties(server.port()));
		settings.addAll(List.of("clock-ahead=" + clockSkew.toMillis() + "ms",
				"spring.lifecycle.timeout-per-shutdown-phase=1s"));
		settings.addAll(this.properties);
		TestApplication node = this.applications.start("node" + this.nodes.size(), settings,
				ObjectUtils.addObjectToArray(components, TestScheduling.class));
		this.nodes.add(node);
		return node;
	}

	final void awaitExecutions(String job, int count) {
		await(job).until(() -> this.executions.of(job).size() >= count);
	}

	abstract static class RecordedJob {

		@Autowired
		ExecutionRecorder executions;

	}

}
