package io.dlock.internal.job.scheduling;

import java.io.File;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import io.dlock.annotation.SingletonJob;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.testing.SentinelSet;
import io.dlock.testing.ServerProcess;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplicationProcess;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.autoconfigure.task.TaskSchedulingAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.SchedulingConfigurer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Runs an application under OpenTelemetry's agent, with and without dlock.
 */
@Tag("slow")
@Tag("oldest")
class OpenTelemetryAgentTests {

	/** The name and the trace ID, as the console exporter prints them. */
	private static final Pattern SPAN = Pattern.compile("'([^']+)' : \\w{32}");

	@Test
	void dlockNeitherRenamesNorAddsSpans() {
		try (SentinelSet sentinels = SentinelSet.start()) {
			Set<String> control = spanNames("--dlock.enabled=false");
			assertThat(control).contains("Tasks.job", "Tasks.plain", "Tasks.migrating", "RunnableJob.run");
			assertThat(spanNames("--dlock.store=redis", "--dlock.sentinel.master=" + sentinels.masterName(),
					"--dlock.sentinel.nodes=" + String.join(",", sentinels.nodes()),
					"--dlock.leader-election.keys=imports"))
				.containsExactlyInAnyOrderElementsOf(control);
		}
	}

	private static Set<String> spanNames(String... arguments) {
		String classPath = System.getProperty("java.class.path");
		String agent = Stream.of(classPath.split(File.pathSeparator))
			.filter((jar) -> jar.contains("opentelemetry-javaagent"))
			.findAny()
			.orElseThrow(() -> new IllegalStateException("The agent is missing. Run this test with -Pfaults"));
		List<String> command = new ArrayList<>();
		command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
		command.addAll(TestApplicationProcess.QUICK_START);
		command.addAll(List.of("-javaagent:" + agent, "-Dotel.traces.exporter=console", "-Dotel.metrics.exporter=none",
				"-Dotel.logs.exporter=none", "-cp", classPath, TracedApplication.class.getName()));
		command.addAll(List.of(arguments));
		try (ServerProcess process = new ServerProcess("application")) {
			process.start(command);
			await().atMost(Duration.ofMinutes(3)).until(() -> !process.isAlive());
			assertThat(process.output()).contains("All tasks have run");
			return SPAN.matcher(process.output())
				.results()
				.map((span) -> span.group(1).replace("OpenTelemetryAgentTests$", ""))
				.collect(Collectors.toSet());
		}
	}

	@Configuration(proxyBeanMethods = false)
	@ImportAutoConfiguration({ DlockAutoConfiguration.class, TaskSchedulingAutoConfiguration.class })
	@EnableScheduling
	@EnableSchedulerLock(defaultLockAtMostFor = "1m", defaultLockAtLeastFor = "1s")
	@Import({ Tasks.class, RunnableJob.class })
	static class TracedApplication {

		private static final Map<String, Integer> runs = new ConcurrentHashMap<>();

		public static void main(String[] args) {
			try (ConfigurableApplicationContext context = TestApplication.builder(TracedApplication.class).run(args)) {
				await().atMost(Duration.ofMinutes(2))
					.until(() -> runs.size() == 5 && Collections.min(runs.values()) >= 10);
				System.out.println("All tasks have run in " + context.getId());
			}
		}

		static void count(String task) {
			runs.merge(task, 1, Integer::sum);
		}

		@Bean
		SchedulingConfigurer schedules(Runnable job) {
			return (tasks) -> tasks.addFixedDelayTask(job, Duration.ofMillis(200));
		}

		@Bean
		LockProvider lockProvider() {
			return (lock) -> Optional.of(() -> {
			});
		}

	}

	static class Tasks {

		@Scheduled(fixedDelay = 200)
		public void plain() {
			TracedApplication.count("plain");
		}

		@Scheduled(fixedDelay = 200)
		@SingletonJob
		public void job() {
			TracedApplication.count("job");
		}

		@Scheduled(fixedDelay = 200)
		@SingletonJob
		@SchedulerLock(name = "migrating")
		public void migrating() {
			TracedApplication.count("migrating");
		}

		@Scheduled(fixedDelay = 200)
		@SingletonJob
		public Mono<Void> reactive() {
			return Mono.fromRunnable(() -> TracedApplication.count("reactive"));
		}

	}

	static class RunnableJob implements Runnable {

		@Override
		@SingletonJob
		public void run() {
			TracedApplication.count("runnable");
		}

	}

}
