package io.dlock.faults;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicReference;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import io.dlock.Lease;
import io.dlock.autoconfigure.DlockRedisConnectionDetails;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.RedisServer;
import io.dlock.testing.SentinelSet;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.slf4j.LoggerFactory;

import org.springframework.data.redis.connection.RedisStandaloneConfiguration;

import static io.dlock.testing.application.TestApplications.awaitRenewal;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests that a held lock survives faults while a log appender is blocked.
 */
@Tag("slow")
class BlockedLogTests {

	@RegisterExtension
	final TestApplications applications = new TestApplications(Duration.ofSeconds(15), Duration.ofSeconds(2));

	private final Logger logger = (Logger) LoggerFactory.getLogger("io.dlock");

	private final BlockedAppender appender = new BlockedAppender();

	@AfterEach
	void unblockLog() {
		this.logger.detachAppender(this.appender);
		this.appender.unblocked.complete(null);
	}

	@Test
	void lockSurvivesFailoverAndLossOfSentinelAndReplicas() throws InterruptedException {
		SentinelSet set = this.applications.sentinels();
		Lease lease = acquireAndBlockLog(this.applications.start("holder", set));

		set.replaceMaster();
		awaitTwoRenewals(lease);
		set.replicas().forEach(RedisServer::kill);
		set.sentinels().get(2).kill();
		awaitTwoRenewals(lease);

		assertValidAndLogged(lease, "INFO Following the Sentinel failover", "WARN Sentinel ", "WARN A replica");
	}

	@Test
	void lockSurvivesReconnectWithBlockedCredentialsSource() throws InterruptedException {
		RedisServer server = this.applications.closeAfterTest(RedisServer.start());
		RedisStandaloneConfiguration address = new RedisStandaloneConfiguration(server.host(), server.port());
		AtomicReference<CompletableFuture<RedisStandaloneConfiguration>> source = new AtomicReference<>(
				CompletableFuture.completedFuture(address));
		this.applications.<DlockRedisConnectionDetails>registerBean(() -> source.get().join());
		Lease lease = acquireAndBlockLog(this.applications.run("dlock.connect-timeout=1s"));

		source.set(new CompletableFuture<>());
		// Only the second reconnect finds that the source has exceeded the timeout.
		for (int i = 0; i < 2; i++) {
			server.cli("CLIENT", "KILL", "TYPE", "normal");
			awaitTwoRenewals(lease);
		}
		source.get().complete(address);

		assertValidAndLogged(lease, "WARN Failed to read the current Redis credentials");
	}

	@Test
	void lockSurvivesRestartOfDatabase() throws InterruptedException {
		DatabaseServer database = this.applications.closeAfterTest(DatabaseServer.start());
		Lease lease = acquireAndBlockLog(this.applications.start("holder", database.properties(true)));

		database.crash();
		database.restart();
		awaitTwoRenewals(lease);

		assertValidAndLogged(lease, "INFO Storing locks in database table");
	}

	/** Adds the appender after startup, during which Spring Boot resets appenders. */
	private Lease acquireAndBlockLog(TestApplication application) throws InterruptedException {
		Lease lease = application.awaitConnected().lock("orders").acquire();
		this.appender.start();
		this.logger.addAppender(this.appender);
		return lease;
	}

	/** The first renewal may have been sent before the fault. */
	private static void awaitTwoRenewals(Lease lease) {
		awaitRenewal(lease);
		awaitRenewal(lease);
	}

	private void assertValidAndLogged(Lease lease, String... messages) {
		assertThat(lease.isValid()).isTrue();
		this.appender.unblocked.complete(null);
		await().untilAsserted(() -> assertThat(String.join("\n", this.appender.lines)).contains(messages));
		lease.close();
	}

	private static final class BlockedAppender extends AppenderBase<ILoggingEvent> {

		private final CompletableFuture<Void> unblocked = new CompletableFuture<>();

		private final List<String> lines = new CopyOnWriteArrayList<>();

		@Override
		protected void append(ILoggingEvent event) {
			this.unblocked.join();
			this.lines.add(event.getLevel() + " " + event.getFormattedMessage());
		}

	}

}
