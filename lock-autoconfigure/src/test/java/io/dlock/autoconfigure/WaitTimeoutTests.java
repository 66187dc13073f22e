package io.dlock.autoconfigure;

import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.LockTimeoutException;
import io.dlock.annotation.WithLock;
import io.dlock.internal.core.InstanceStatus.AwaitedLock;
import io.dlock.internal.testsupport.InMemoryLocks;
import io.dlock.testing.ThreadPerTask;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.support.PropertySourcesPlaceholderConfigurer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for the waits to which {@code dlock.wait-timeout} applies.
 */
class WaitTimeoutTests {

	private static final Duration TIMEOUT = Duration.ofSeconds(20);

	private final ApplicationContextRunner runner = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class))
		.withPropertyValues("dlock.store=memory");

	@ParameterizedTest
	@CsvSource({ "dlock.ttl=20s, PT30S", "dlock.wait-timeout=2m, PT2M" })
	void callbacksTimeOutWhileLockAndAcquireKeepWaiting(String property, Duration waitTimeout) {
		this.runner.withPropertyValues(property).run((context) -> {
			InMemoryLocks memory = context.getBean(InMemoryLocks.class);
			LockRegistry locks = memory.registry();
			Lease holder = locks.obtain("a").acquire();
			var callbacks = start(() -> locks.obtain("a").run(holder::key), () -> locks.obtain("a").call(holder::key),
					() -> locks.obtainReadWriteLock("a").readLock().run(holder::key),
					() -> locks.obtainSemaphore("a", 2).run(holder::key),
					() -> locks.obtainSemaphore("a", 2).call(holder::key));
			var untimed = start(() -> locks.obtainSemaphore("a", 2).acquireAsync().join().close(), () -> {
				locks.obtain("a").lock();
				locks.obtain("a").unlock();
			});
			await().until(
					() -> memory.registry().describe(10).awaited().stream().mapToInt(AwaitedLock::waiters).sum() == 7);
			memory.advance(waitTimeout.minusSeconds(1));
			assertThat(callbacks).noneMatch(CompletableFuture::isDone);
			await().atMost(TIMEOUT).until(() -> {
				memory.advance(waitTimeout);
				return callbacks.stream().allMatch(CompletableFuture::isDone);
			});
			assertThat(callbacks).allSatisfy((call) -> assertThat(call).failsWithin(TIMEOUT)
				.withThrowableThat()
				.withCauseInstanceOf(LockTimeoutException.class)
				.withMessageContaining(waitTimeout.toString()));
			holder.close();
			assertThat(untimed).allSatisfy((call) -> assertThat(call).succeedsWithin(TIMEOUT));
		});
	}

	@Test
	void annotationUsesPlaceholderConfigurerOfApplication() {
		Properties own = new Properties();
		own.setProperty("legacy.timeout", "10ms");
		PropertySourcesPlaceholderConfigurer configurer = new PropertySourcesPlaceholderConfigurer();
		configurer.setProperties(own);
		this.runner.withPropertyValues("dlock.wait-timeout=${legacy.timeout}")
			.withBean(PropertySourcesPlaceholderConfigurer.class, () -> configurer)
			.withBean(Stock.class)
			.run((context) -> {
				try (Lease holder = context.getBean(LockRegistry.class).obtain("a").acquire()) {
					assertThat(start(context.getBean(Stock.class)::update).get(0)).failsWithin(TIMEOUT)
						.withThrowableThat()
						.withCauseInstanceOf(LockTimeoutException.class)
						.withMessageContaining("PT0.01S");
				}
			});
	}

	private static List<CompletableFuture<Void>> start(Runnable... calls) {
		return Stream.of(calls).map((call) -> CompletableFuture.runAsync(call, ThreadPerTask.EXECUTOR)).toList();
	}

	static class Stock {

		@WithLock("a")
		void update() {
		}

	}

}
