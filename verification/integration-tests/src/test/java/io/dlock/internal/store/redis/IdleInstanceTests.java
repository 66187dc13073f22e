package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.List;

import io.dlock.annotation.SingletonJob;
import io.dlock.testing.CommandRecorder;
import io.dlock.testing.RedisServer;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests the load that {@code redis.md} states for an idle instance.
 */
@Tag("slow")
class IdleInstanceTests {

	@RegisterExtension
	final TestApplications applications = new TestApplications();

	@Test
	void jobAddsOneCommandEveryFiveSeconds() {
		RedisServer redis = this.applications.redis();
		this.applications.start("idle", redis, Jobs.class).awaitConnected();
		CommandRecorder recorder = this.applications.record(redis);
		// The commands of the startup may fall into the first windows.
		await().pollInterval(Duration.ofMillis(500)).untilAsserted(() -> {
			List<String> commands = recorder.commands(redis);
			List<String> polls = commands.stream().filter((command) -> command.contains("{yearly}")).toList();
			assertThat(polls).hasSizeGreaterThan(2);
			String first = polls.get(polls.size() - 3);
			String last = polls.get(polls.size() - 1);
			double window = seconds(last) - seconds(first);
			assertThat(window).isGreaterThan(9.9);
			assertThat(commands.subList(commands.indexOf(first), commands.indexOf(last)))
				.hasSizeLessThan((int) window + 2);
		});
	}

	private static double seconds(String command) {
		return Double.parseDouble(command.substring(0, command.indexOf(' ')));
	}

	@EnableScheduling
	static class Jobs {

		@SingletonJob("yearly")
		@Scheduled(cron = "@yearly")
		void run() {
		}

	}

}
