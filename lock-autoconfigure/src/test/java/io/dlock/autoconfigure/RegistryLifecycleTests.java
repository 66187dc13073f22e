package io.dlock.autoconfigure;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.stream.Stream;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.LockRegistryClosedException;
import io.dlock.annotation.SingletonJob;
import io.dlock.event.EventRecorder;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.core.Elections;
import io.dlock.internal.lifecycle.RegistryLifecycle;
import io.dlock.internal.store.memory.InMemoryLockStore;
import io.dlock.testing.NewThreads;
import io.dlock.testing.ThreadPerTask;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.autoconfigure.context.LifecycleAutoConfiguration;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for {@link RegistryLifecycle} in complete applications, using the in-memory
 * store.
 */
@Tag("slow")
@Tag("oldest")
class RegistryLifecycleTests {

	@RegisterExtension
	final TestApplications applications = new TestApplications();

	@Test
	void electionLastsFromReadinessUntilShutdown() {
		try (TestApplication application = run(ContendingRunner.class, "dlock.leader-election.keys=adm,reports")) {
			application.events().await("Acquired adm");
			application.events().await("Acquired reports");
			Elections.awaitStartListeners(application.locks());
			EventRecorder recorder = application.events();
			recorder.events().clear();
			application.context().stop();
			assertThat(recorder.descriptions()).containsExactlyInAnyOrder("Released adm", "Released reports");
			assertThatExceptionOfType(LockRegistryClosedException.class)
				.isThrownBy(() -> application.locks().obtain("adm").tryLock());
		}
	}

	@Test
	void locksAreAvailableUntilExecutorsHaveStopped() throws Exception {
		TestApplication application = run(Executor.class);
		Executor executor = application.bean(Executor.class);
		DistributedLock lock = application.locks().obtain("adm");
		executor.locks = application.locks();
		executor.lease = lock.acquire();
		executor.waiting = lock.acquireAsync();
		application.events().await("Listening adm");
		EventRecorder recorder = application.events();
		application.close();
		assertThat(executor.waiting).failsWithin(Duration.ZERO)
			.withThrowableOfType(ExecutionException.class)
			.withCauseInstanceOf(LockRegistryClosedException.class);
		assertThat(executor.acquiredAnother).isTrue();
		assertThat(executor.wasValid).isTrue();
		assertThat(executor.lease.isValid()).isFalse();
		assertThat(recorder.descriptions()).containsSubsequence("Acquired adm", "Released adm").contains("Failed adm");
	}

	/** Spring tracks neither plain threads nor futures. */
	@ParameterizedTest
	@EnumSource
	void shutdownWaitsForWorkUnderLock(Work work) {
		TestApplication application = run(ContendingRunner.class);
		CompletableFuture<Void> proceed = new CompletableFuture<>();
		CompletableFuture<String> result = start(work, application, proceed);
		CompletableFuture<Void> closed = CompletableFuture.runAsync(application::close, ThreadPerTask.EXECUTOR);
		Awaitility.await().during(Duration.ofMillis(200)).until(() -> !closed.isDone());
		proceed.complete(null);
		assertThat(result).succeedsWithin(Duration.ofSeconds(20)).isEqualTo("valid: true");
		assertThat(closed).succeedsWithin(Duration.ofSeconds(20));
		assertThat(application.events().descriptions()).containsExactly("Acquired adm", "Released adm");
	}

	@ParameterizedTest
	@EnumSource
	void shutdownTimeoutInvalidatesLeaseButKeepsLock(Work work) {
		TestApplication application = run(ContendingRunner.class, "spring.lifecycle.timeout-per-shutdown-phase=100ms",
				"dlock.command-timeout=100ms");
		InMemoryLockStore elsewhere = application.bean(Elsewhere.class).store();
		elsewhere.start("elsewhere", (grant) -> {
		});
		CompletableFuture<Void> proceed = new CompletableFuture<>();
		CompletableFuture<String> result = start(work, application, proceed);
		application.close();
		assertThat(application.events().descriptions()).containsExactly("Acquired adm", "Lost adm");
		assertThat(elsewhere.describe("adm").toCompletableFuture().join().holder()).as("the holder").isNotNull();
		proceed.complete(null);
		if (work == Work.CALL) {
			assertThat(result).failsWithin(Duration.ofSeconds(20))
				.withThrowableThat()
				.withMessageContaining("was lost")
				.withMessageContaining("shutdown");
		}
		else {
			assertThat(result).succeedsWithin(Duration.ofSeconds(20)).isEqualTo("valid: false");
		}
	}

	/** The TestContext framework pauses cached contexts that are not in use. */
	@Test
	void pauseDoesNotWaitForWork() {
		try (TestApplication application = run(ContendingRunner.class,
				"spring.lifecycle.timeout-per-shutdown-phase=1h")) {
			CompletableFuture<Void> proceed = new CompletableFuture<>();
			CompletableFuture<String> result = start(Work.LEASE, application, proceed);
			application.context().stop();
			proceed.complete(null);
			assertThat(result).succeedsWithin(Duration.ofSeconds(20)).isEqualTo("valid: false");
			application.context().start();
			assertThat(application.locks().obtain("other").tryLock()).isTrue();
		}
	}

	private static CompletableFuture<String> start(Work work, TestApplication application,
			CompletableFuture<Void> proceed) {
		DistributedLock lock = application.locks().obtain("adm");
		CompletableFuture<String> result = switch (work) {
			case CALL -> CompletableFuture.supplyAsync(() -> lock.call(() -> end(proceed, lock.currentLease())),
					ThreadPerTask.EXECUTOR);
			case LEASE -> CompletableFuture.supplyAsync(() -> {
				try (Lease lease = lock.tryAcquire().orElseThrow()) {
					return end(proceed, lease);
				}
			}, ThreadPerTask.EXECUTOR);
			case FUTURE -> lock.acquireAsync().thenApplyAsync((lease) -> {
				String end = end(proceed, lease);
				lease.close();
				return end;
			}, ThreadPerTask.EXECUTOR);
		};
		// The event is published before the work starts, so wait for the work itself.
		Awaitility.await().until(() -> proceed.getNumberOfDependents() > 0);
		return result;
	}

	/** Ignores interrupts, so that the work outlasts the shutdown. */
	private static String end(CompletableFuture<Void> proceed, Lease lease) {
		proceed.join();
		return "valid: " + lease.isValid();
	}

	enum Work {

		CALL, LEASE, FUTURE

	}

	@Test
	void failedStartupLeavesNoThreads() {
		NewThreads threads = new NewThreads();
		assertThatExceptionOfType(IllegalStateException.class).isThrownBy(() -> run(FailingRunner.class));
		Awaitility.await().untilAsserted(() -> assertThat(threads.names()).isEmpty());
	}

	@Test
	void jobCanCloseContext() {
		TestApplication application = run(ClosingJob.class);
		assertThat(application.bean(ClosingJob.class).close(application.context())).as("interrupted").isFalse();
		assertThat(application.context().isActive()).isFalse();
	}

	@Test
	void proxiedRegistryIsStarted() {
		try (TestApplication application = run(Proxies.class)) {
			assertThat(application.locks()).isNotInstanceOf(DefaultLockRegistry.class);
			application.locks().obtain("adm").lock();
		}
	}

	private TestApplication run(Class<?> source, String... properties) {
		return this.applications.run(source,
				Stream.concat(Stream.of("spring.main.sources=" + Memory.class.getName()), Stream.of(properties))
					.toArray(String[]::new));
	}

	@Configuration(proxyBeanMethods = false)
	@ImportAutoConfiguration(LifecycleAutoConfiguration.class)
	static class Memory {

		@Bean
		Elsewhere elsewhere() {
			return new Elsewhere(new InMemoryLockStore(System::nanoTime));
		}

		@Bean
		InMemoryLockStore store(Elsewhere elsewhere) {
			return elsewhere.store().forAnotherInstance();
		}

	}

	/** Another instance's view of the store. */
	record Elsewhere(InMemoryLockStore store) {
	}

	@Configuration(proxyBeanMethods = false)
	static class ContendingRunner {

		@Bean
		ApplicationRunner runner(ApplicationContext context) {
			return (arguments) -> assertThat(context.getBean(LockRegistry.class).leases()).isEmpty();
		}

	}

	@Configuration(proxyBeanMethods = false)
	static class FailingRunner {

		@Bean
		ApplicationRunner runner() {
			return (arguments) -> {
				throw new IllegalStateException("port in use");
			};
		}

	}

	@Configuration(proxyBeanMethods = false)
	static class Proxies {

		@Bean
		static BeanPostProcessor proxyCreator() {
			return new BeanPostProcessor() {

				@Override
				public Object postProcessAfterInitialization(Object bean, String name) {
					return (bean instanceof LockRegistry) ? new ProxyFactory(bean).getProxy() : bean;
				}

			};
		}

	}

	static class ClosingJob {

		@SingletonJob("last")
		public Boolean close(ConfigurableApplicationContext context) {
			context.close();
			return Thread.interrupted();
		}

	}

	/** Stops in the same phase as Spring's executors, and uses a lock while doing so. */
	static class Executor implements SmartLifecycle {

		private volatile Lease lease;

		private volatile CompletableFuture<Lease> waiting;

		private volatile boolean acquiredAnother;

		private volatile LockRegistry locks;

		private volatile boolean wasValid;

		private volatile boolean running;

		@Override
		public void start() {
			this.running = true;
		}

		@Override
		public void stop() {
			try (Lease other = this.locks.obtain("other").acquire()) {
				this.acquiredAnother = other.isValid() && !this.waiting.isDone();
			}
			catch (InterruptedException ex) {
				Thread.currentThread().interrupt();
			}
			this.wasValid = this.lease.isValid();
			this.running = false;
		}

		@Override
		public boolean isRunning() {
			return this.running;
		}

		@Override
		public int getPhase() {
			return Integer.MAX_VALUE / 2;
		}

	}

}
