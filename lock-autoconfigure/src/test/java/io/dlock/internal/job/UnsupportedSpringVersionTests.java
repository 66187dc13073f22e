package io.dlock.internal.job;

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
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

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
 * dlock reads.
 */
@ExtendWith(OutputCaptureExtension.class)
@Tag("slow")
class UnsupportedSpringVersionTests {

	@Test
	void jobsRunOncePerScheduledTimeWhenSpringFieldsAreRenamed(CapturedOutput output) throws Exception {
		ClassLoader loader = new RenamingClassLoader();
		Object application = ReflectionUtils.accessibleConstructor(loader.loadClass(Application.class.getName()))
			.newInstance();
		Thread thread = Thread.currentThread();
		ClassLoader before = thread.getContextClassLoader();
		thread.setContextClassLoader(loader);
		try {
			assertThat(((Callable<?>) application).call()).isEqualTo(List.of("unsupportedSpringVersionTests.Jobs.job"));
		}
		finally {
			thread.setContextClassLoader(before);
		}
		assertThat(output).containsOnlyOnce("does not fully support Spring Framework");
	}

	/** Loaded by the {@link RenamingClassLoader}. */
	static final class Application implements Callable<List<String>> {

		@Override
		public List<String> call() {
			try (ConfigurableApplicationContext context = new SpringApplicationBuilder(Jobs.class)
				.web(WebApplicationType.NONE)
				.run("--dlock.store=memory", "--spring.application.name=shop")) {
				List<Instant> times = context.getBean(Jobs.class).times();
				Awaitility.await().until(() -> times.size() == 3);
				assertThat(times).doesNotHaveDuplicates();
				return context.getBean(JobOperations.class).describe().stream().map(JobReport::name).toList();
			}
		}

	}

	@Configuration(proxyBeanMethods = false)
	@ImportAutoConfiguration(DlockAutoConfiguration.class)
	@EnableScheduling
	static class Jobs {

		private final List<Instant> times = new CopyOnWriteArrayList<>();

		@SingletonJob
		@Scheduled(cron = "* * * * * *")
		void job() {
			this.times.add(CurrentJob.scheduledTime());
		}

		List<Instant> times() {
			return this.times;
		}

	}

	/** Reloads all classes, and renames the fields in Spring's classes. */
	private static final class RenamingClassLoader extends ClassLoader {

		/**
		 * The new names have the same length, so the class file remains valid.
		 */
		private static final Map<String, List<String>> FIELDS = Map.of(
				"org.springframework.scheduling.config.Task$OutcomeTrackingRunnable", List.of("runnable", "delegate"),
				"org.springframework.scheduling.support.CronTrigger", List.of("zoneId", "region"));

		private final ClassLoader original = UnsupportedSpringVersionTests.class.getClassLoader();

		RenamingClassLoader() {
			super(ClassLoader.getPlatformClassLoader());
		}

		@Override
		protected Class<?> findClass(String name) throws ClassNotFoundException {
			try (InputStream file = this.original.getResourceAsStream(name.replace('.', '/') + ".class")) {
				if (file == null) {
					throw new ClassNotFoundException(name);
				}
				byte[] code = file.readAllBytes();
				List<String> field = FIELDS.get(name);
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
