package io.dlock.internal.core;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;

import io.dlock.Leadership;
import io.dlock.annotation.SingletonWorker;
import io.dlock.event.LockListeningEvent;
import io.dlock.testing.RedisServer;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests the warning about an election key that two applications use in one store.
 */
@ExtendWith(OutputCaptureExtension.class)
@Tag("database")
@Tag("slow")
class SharedElectionKeyTests {

	@RegisterExtension
	final TestApplications applications = new TestApplications();

	private RedisServer server;

	@BeforeEach
	void startServer() {
		this.server = this.applications.redis();
	}

	@ParameterizedTest
	@CsvSource({ "billing, '', '', true", "shop, '', '', false", "billing, blue, '', false",
			"billing, '', green, false" })
	void candidateWarnsIfAnotherApplicationLeads(String leaderApplication, String leaderId, String candidateId,
			boolean warns, CapturedOutput output) throws InterruptedException {
		TestApplication leader = startCandidate(leaderApplication, leaderId);
		leader.hold("ordinary");
		await().until(() -> leader.locks().leases().size() == 4);
		TestApplication candidate = startCandidate("shop", candidateId);
		CompletableFuture<?> request = candidate.request("ordinary");
		awaitWaits(candidate, 4);
		request.cancel(false);
		candidate.close(); // Waits for the pending log statements.
		if (warns) {
			assertWarnings(output, "configured", "joined", "worker");
		}
		else {
			assertWarnings(output);
		}
	}

	@Test
	void candidateWarnsOnceIfAnotherApplicationTakesOver(CapturedOutput output) {
		TestApplication leader = start("shop");
		TestApplication billing = start("billing");
		TestApplication candidate = start("shop");
		Leadership first = leader.locks().joinElection("leader");
		await().until(first::isLeader);
		billing.locks().joinElection("leader");
		awaitWaits(billing, 1);
		Leadership waiting = candidate.locks().joinElection("leader");
		awaitWaits(candidate, 1);
		assertWarnings(output);
		first.close();
		await().untilAsserted(() -> assertWarnings(output, "leader"));
		waiting.close();
		candidate.locks().joinElection("leader");
		awaitWaits(candidate, 2);
		candidate.close();
		assertWarnings(output, "leader");
	}

	/** Starts an application that joins an election in each of the three ways. */
	private TestApplication startCandidate(String application, String instanceId) {
		TestApplication node = this.applications.run(WorkerBean.class,
				properties(application, "dlock.instance-id=" + instanceId, "dlock.leader-election.keys=configured"));
		node.locks().joinElection("joined");
		return node;
	}

	/** With a short TTL, a waiter soon resends its request and learns of a new holder. */
	private TestApplication start(String application) {
		return this.applications.run(properties(application, "dlock.ttl=5s"));
	}

	private String[] properties(String application, String... more) {
		List<String> properties = new ArrayList<>(this.applications.storeProperties(this.server, more));
		properties.add("spring.application.name=" + application);
		return properties.toArray(String[]::new);
	}

	private static void awaitWaits(TestApplication node, int count) {
		await()
			.until(() -> node.events().events().stream().filter(LockListeningEvent.class::isInstance).count() >= count);
	}

	/** Asserts one warning for each of the keys, apart from those that billing logs. */
	private static void assertWarnings(CapturedOutput output, String... keys) {
		List<String> warnings = output.toString()
			.lines()
			.filter((line) -> line.contains("Election key") && !line.contains("such as 'billing-"))
			.toList();
		assertThat(warnings).hasSameSizeAs(keys);
		for (String key : keys) {
			assertThat(warnings).anySatisfy(
					(line) -> assertThat(line).contains("WARN", "'" + key + "'", "'billing'", "'shop-" + key + "'"));
		}
	}

	static class WorkerBean {

		@SingletonWorker("worker")
		void work() throws InterruptedException {
			new CountDownLatch(1).await();
		}

	}

}
