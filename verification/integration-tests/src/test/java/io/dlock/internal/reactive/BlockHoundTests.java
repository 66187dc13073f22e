package io.dlock.internal.reactive;

import java.io.IOException;
import java.lang.reflect.Method;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import io.dlock.context.CurrentLock;
import io.dlock.reactive.ReactiveLocks;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.mockito.Answers;
import reactor.blockhound.BlockHound;
import reactor.blockhound.BlockingMethod;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

import org.springframework.context.ConfigurableApplicationContext;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.contentOf;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.mockingDetails;

/**
 * Tests that nothing blocks an event loop. BlockHound cannot be uninstalled, so it runs
 * in a separate JVM.
 */
@Tag("slow")
class BlockHoundTests {

	private static final String FINDING = "Blocking call: ";

	@RegisterExtension
	final TestApplications applications = new TestApplications();

	@Test
	void onlyDeliberateCallBlocks(@TempDir Path directory) throws IOException, InterruptedException {
		List<String> command = new ArrayList<>(
				List.of(Path.of(System.getProperty("java.home"), "bin", "java").toString(), "-XX:TieredStopAtLevel=1",
						"-XX:+AllowRedefinitionToAddDeleteMethods", "-Dstorm=" + Integer.getInteger("storm", 1000),
						"-cp", System.getProperty("java.class.path"), Service.class.getName()));
		this.applications.storeProperties(this.applications.redis())
			.forEach((property) -> command.add("--" + property));
		Path output = directory.resolve("output.txt");
		Process process = new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(output.toFile()).start();
		this.applications.closeAfterTest(process::destroyForcibly);
		int exitCode = process.waitFor();
		assertThat(exitCode).withFailMessage(contentOf(output.toFile())).isZero();
		assertThat(contentOf(output.toFile()).lines()).filteredOn((line) -> line.startsWith(FINDING))
			.singleElement()
			.asString()
			.contains("blockDeliberately");
	}

	@Test
	void allowListNamesExistingMethods() {
		BlockHound.Builder builder = mock(BlockHound.Builder.class, Answers.RETURNS_SELF);
		new DlockBlockHoundIntegration().applyTo(builder);
		assertThat(mockingDetails(builder).getInvocations()).isNotEmpty()
			.allSatisfy((allowed) -> assertThat(Class.forName(allowed.getArgument(0)).getDeclaredMethods())
				.extracting(Method::getName)
				.contains(allowed.<String>getArgument(1)));
	}

	static class Service {

		private static final Set<String> findings = ConcurrentHashMap.newKeySet();

		@WithLock({ "#{#key}", "#{#key}:second" })
		Mono<String> locked(String key) {
			return Mono.delay(Duration.ofMillis(1))
				.then(ReactiveLocks.fromCallable(() -> CurrentLock.lease(key).key()));
		}

		@WithPermit(key = "permit:#{#key}", permits = "2")
		Flux<Long> stream(String key) {
			return Flux.interval(Duration.ofMillis(1)).onBackpressureDrop().take(3);
		}

		@SingletonJob(key = "job:#{#key}")
		Mono<Long> job(String key) {
			return Mono.delay(Duration.ofMillis(1));
		}

		public static void main(String[] args) {
			BlockHound.install((builder) -> builder.blockingMethodCallback(Service::record));
			try (ConfigurableApplicationContext context = TestApplication
				.builder(TestApplication.Application.class, Service.class)
				.run(args)) {
				Service service = context.getBean(Service.class);
				Flux.range(0, Integer.getInteger("storm"))
					.flatMap((number) -> call(service, number).subscribeOn(Schedulers.parallel()), 32)
					.blockLast();
				Mono.fromRunnable(() -> blockDeliberately(context.getBean(LockRegistry.class)))
					.subscribeOn(Schedulers.parallel())
					.block();
			}
			findings.forEach((finding) -> System.out.println(FINDING + finding));
		}

		/** Cancels every second call at a random moment. */
		private static Flux<?> call(Service service, int number) {
			String key = "key:" + ThreadLocalRandom.current().nextInt(8);
			Flux<?> call = Flux.defer(() -> switch (number % 3) {
				case 0 -> service.locked(key).cast(Object.class);
				case 1 -> service.stream(key).cast(Object.class);
				default -> service.job(key).cast(Object.class);
			});
			return (number % 2 == 0) ? call : call.take(Duration.ofMillis(ThreadLocalRandom.current().nextInt(20)));
		}

		/** Proves that BlockHound works, and that the allow list does not hide a wait. */
		private static void blockDeliberately(LockRegistry locks) {
			DistributedLock lock = locks.obtain("key");
			try (Lease holder = lock.tryAcquire().orElseThrow()) {
				assertThat(lock.tryCall(Duration.ofMillis(500), lock::key)).isEmpty();
			}
		}

		private static void record(BlockingMethod method) {
			List<String> frames = StackWalker.getInstance()
				.walk((stack) -> stack.map((frame) -> frame.getClassName() + "." + frame.getMethodName())
					.filter((frame) -> frame.startsWith("io.dlock") || frame.startsWith("io.lettuce"))
					.skip(1)
					.toList());
			boolean deliberate = frames.stream().anyMatch((frame) -> frame.endsWith("blockDeliberately"));
			findings.add(deliberate ? "blockDeliberately"
					: method + " in " + frames.stream().limit(3).collect(Collectors.joining(" < ")));
		}

	}

}
