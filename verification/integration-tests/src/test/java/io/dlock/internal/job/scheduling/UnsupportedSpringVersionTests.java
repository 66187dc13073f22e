package io.dlock.internal.job.scheduling;

import java.io.IOException;
import java.io.InputStream;
import java.net.URL;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Enumeration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;

import io.dlock.annotation.SingletonJob;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.context.CurrentJob;
import io.dlock.internal.job.operations.JobOperations;
import io.dlock.internal.job.operations.JobReport;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import reactor.core.publisher.Mono;

import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.util.ReflectionUtils;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests the fallback for a Spring version that has renamed the two private fields which
 * dlock reads, and that does not name its reactive tasks.
 */
@ExtendWith(OutputCaptureExtension.class)
@Tag("slow")
class UnsupportedSpringVersionTests {

	@Test
	void jobsRunOncePerScheduledTimeWhenSpringFieldsAreRenamed(CapturedOutput output) throws Exception {
		assertThat(run(RenamingClassLoader.FIELDS, Jobs.class))
			.isEqualTo(List.of("unsupportedSpringVersionTests.Jobs.job"));
		assertThat(output).containsOnlyOnce("does not fully support Spring Framework");
	}

	@Test
	void reactiveJobsRunOncePerScheduledTimeWhenTasksHaveNoName(CapturedOutput output) throws Exception {
		assertThat(run(RenamingClassLoader.TASK_NAME, ReactiveJobs.class)).isEqualTo(List.of("reactive"));
		assertThat(output).contains("Job 'reactive' was not recognized in its task");
	}

	private static Object run(Map<String, List<String>> renamed, Class<?> jobs) throws Exception {
		ClassLoader loader = new RenamingClassLoader(renamed);
		Object application = ReflectionUtils
			.accessibleConstructor(loader.loadClass(Application.class.getName()), Class.class)
			.newInstance(loader.loadClass(jobs.getName()));
		Thread thread = Thread.currentThread();
		ClassLoader before = thread.getContextClassLoader();
		thread.setContextClassLoader(loader);
		try {
			return ((Callable<?>) application).call();
		}
		finally {
			thread.setContextClassLoader(before);
		}
	}

	/** Loaded by the {@link RenamingClassLoader}. */
	record Application(Class<? extends RecordedJobs> jobs) implements Callable<List<String>> {

		@Override
		public List<String> call() {
			try (ConfigurableApplicationContext context = new SpringApplicationBuilder(this.jobs)
				.web(WebApplicationType.NONE)
				.run("--dlock.store=memory", "--spring.application.name=shop")) {
				List<Instant> times = context.getBean(this.jobs).times();
				Awaitility.await().until(() -> times.size() >= 3);
				assertThat(times).doesNotHaveDuplicates();
				return context.getBean(JobOperations.class).describe().stream().map(JobReport::name).toList();
			}
		}

	}

	@ImportAutoConfiguration(DlockAutoConfiguration.class)
	@EnableScheduling
	abstract static class RecordedJobs {

		private final List<Instant> times = new CopyOnWriteArrayList<>();

		List<Instant> times() {
			return this.times;
		}

	}

	@Configuration(proxyBeanMethods = false)
	static class Jobs extends RecordedJobs {

		@SingletonJob
		@Scheduled(cron = "* * * * * *")
		void job() {
			times().add(CurrentJob.scheduledTime());
		}

	}

	@Configuration(proxyBeanMethods = false)
	static class ReactiveJobs extends RecordedJobs {

		@SingletonJob("reactive")
		@Scheduled(cron = "* * * * * *")
		Mono<Boolean> job() {
			return Mono.just(times().add(CurrentJob.scheduledTime()));
		}

	}

	/** Reloads all classes, and renames members of Spring's classes. */
	private static final class RenamingClassLoader extends ClassLoader {

		/**
		 * The new names have the same length, so the class file remains valid.
		 */
		private static final Map<String, List<String>> FIELDS = Map.of(
				"org.springframework.scheduling.config.Task$OutcomeTrackingRunnable", List.of("runnable", "delegate"),
				"org.springframework.scheduling.support.CronTrigger", List.of("zoneId", "region"));

		private static final Map<String, List<String>> TASK_NAME = Map.of(
				"org.springframework.scheduling.annotation.ScheduledAnnotationReactiveSupport$SubscribingRunnable",
				List.of("toString", "describe"));

		private final Map<String, List<String>> renamed;

		private final ClassLoader original = UnsupportedSpringVersionTests.class.getClassLoader();

		RenamingClassLoader(Map<String, List<String>> renamed) {
			super(ClassLoader.getPlatformClassLoader());
			this.renamed = renamed;
		}

		@Override
		protected Class<?> findClass(String name) throws ClassNotFoundException {
			try (InputStream file = this.original.getResourceAsStream(name.replace('.', '/') + ".class")) {
				if (file == null) {
					throw new ClassNotFoundException(name);
				}
				byte[] code = file.readAllBytes();
				List<String> field = this.renamed.get(name);
				if (field != null) {
					String text = new String(code, StandardCharsets.ISO_8859_1);
					assertThat(text).contains(field.get(0));
					code = text.replace(field.get(0), field.get(1)).getBytes(StandardCharsets.ISO_8859_1);
				}
				return defineClass(name, code, 0, code.length);
			}
			catch (IOException ex) {
				throw new ClassNotFoundException(name, ex);
			}
		}

		@Override
		protected URL findResource(String name) {
			return this.original.getResource(name);
		}

		@Override
		protected Enumeration<URL> findResources(String name) throws IOException {
			return this.original.getResources(name);
		}

	}

}
