package io.dlock.internal.job;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

import io.dlock.annotation.MisfirePolicy;
import io.dlock.annotation.SingletonJob;
import io.dlock.testing.RedisServer;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

/**
 * Tests the order in which a new instance catches up on the executions of several jobs.
 */
@Tag("slow")
class CatchUpOrderTests {

	private static final String FIRST = "0 0 2 29 2 *";

	private static final String SECOND = "1 0 2 29 2 *";

	private static final String THIRD = "2 0 2 29 2 *";

	@RegisterExtension
	final TestApplications applications = new TestApplications(Duration.ofSeconds(30), Duration.ofSeconds(5));

	private final Starts starts = this.applications.registerBean(new Starts(new CopyOnWriteArrayList<>()));

	@Test
	void missedExecutionsStartInOrderOfScheduledTimes() {
		assumeTrue(RedisServer.isInstalled(), RedisServer.NOT_INSTALLED);
		RedisServer server = this.applications.redis("--appendonly", "yes");
		server.cli("HSET", "dlock:{enable}:job", "enable since cron " + FIRST + " UTC", "1000 ");
		server.cli("HSET", "dlock:{migrate}:job", "migrate since cron " + SECOND + " UTC", "1000 ");
		server.cli("HSET", "dlock:{disable}:job", "disable since cron " + THIRD + " UTC", "1000 ");
		this.applications.start("new", this.applications.storeProperties(server), Maintenance.class);
		await().until(() -> this.starts.jobs().size() == 3);
		assertThat(this.starts.jobs()).containsExactly("enable", "migrate", "disable");
	}

	record Starts(List<String> jobs) {
	}

	@EnableScheduling
	static class Maintenance {

		private final Starts starts;

		Maintenance(Starts starts) {
			this.starts = starts;
		}

		@SingletonJob(name = "enable", misfire = MisfirePolicy.RUN_ONCE)
		@Scheduled(cron = FIRST, zone = "UTC")
		void enable() {
			this.starts.jobs().add("enable");
		}

		@SingletonJob(name = "migrate", misfire = MisfirePolicy.RUN_ONCE)
		@Scheduled(cron = SECOND, zone = "UTC")
		void migrate() {
			this.starts.jobs().add("migrate");
		}

		@SingletonJob(name = "disable", misfire = MisfirePolicy.RUN_ONCE)
		@Scheduled(cron = THIRD, zone = "UTC")
		void disable() {
			this.starts.jobs().add("disable");
		}

	}

}
