package io.dlock.internal.aop;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.turbo.TurboFilter;
import ch.qos.logback.core.spi.FilterReply;
import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import io.dlock.event.LockAcquiredEvent;
import io.dlock.event.LockReleasedEvent;
import io.dlock.internal.aop.ApplicationCodeFailureTests.Culprit;
import io.dlock.internal.core.Elections;
import io.dlock.internal.core.RegistrySettings;
import io.dlock.internal.job.JobTestContext;
import io.dlock.internal.testsupport.InMemoryLocks;
import io.dlock.testing.ThreadPerTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;
import org.slf4j.Marker;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

import static io.dlock.internal.aop.AopTestContext.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests that locks and permits are released, and that callers do not hang, if every log
 * statement throws an error.
 */
class LoggingFailureTests {

	private static final String FAILURE = "logging failed";

	private final JobTestContext context = new JobTestContext();

	private final Work work = this.context.start(Work.class);

	private final LoggerContext logging = (LoggerContext) LoggerFactory.getILoggerFactory();

	private final TurboFilter failingFilter = new TurboFilter() {
		@Override
		public FilterReply decide(Marker marker, Logger logger, Level level, String format, Object[] arguments,
				Throwable failure) {
			if (logger.getName().startsWith("io.dlock")) {
				throw new NoClassDefFoundError(FAILURE);
			}
			return FilterReply.NEUTRAL;
		}
	};

	@BeforeEach
	void breakLogging() {
		this.logging.addTurboFilter(this.failingFilter);
	}

	@AfterEach
	void close() {
		this.logging.getTurboFilterList().remove(this.failingFilter);
		this.context.close();
	}

	@Test
	void blockingJobReleasesLock() {
		assertFailsAfterRelease("work", this.work::job);
	}

	@Test
	void asynchronousJobReleasesLock() {
		assertFailsAfterRelease("work", () -> this.work.futureJob().join());
	}

	@Test
	void reactiveJobReleasesLock() {
		assertFailsAfterRelease("work", () -> this.work.monoJob().block());
	}

	@Test
	void methodWithFailingObservationCompletes() {
		Culprit.HANDLER_ON_STOP.install(this.context);
		assertFailsAfterRelease("work", () -> this.work.futureWithLock().join());
		assertFailsAfterRelease("limit", () -> this.work.fluxWithPermit().blockLast());
	}

	@Test
	void cancelledJobSkipsMinHold() {
		CompletableFuture<String> pending = new CompletableFuture<>();
		this.work.jobWithMinHold(pending).cancel(true);
		pending.complete("done");
		await().until(() -> !this.context.isHeld("work"));
	}

	@Test
	void failingListenerDoesNotLeakLockOrPermit() {
		try (InMemoryLocks locks = startWithListenerThatFailsOn(LockAcquiredEvent.class)) {
			LockRegistry registry = locks.registry();
			CompletableFuture<Void> released = registry.obtain("work").acquireAsync().thenCompose(Lease::releaseAsync);
			assertThat(released).succeedsWithin(TIMEOUT);
			assertThat(registry.obtainSemaphore("work", 1).call(() -> "done")).isEqualTo("done");
			assertThat(registry.holder("work")).isEmpty();
		}
	}

	@Test
	void failingListenerDoesNotProlongLeadership() {
		try (InMemoryLocks locks = startWithListenerThatFailsOn(LockReleasedEvent.class)) {
			Elections.win(locks.registry(), "work").close();
			await().until(() -> locks.registry().holder("work").isEmpty());
		}
	}

	private void assertFailsAfterRelease(String key, Supplier<Object> call) {
		assertThat(CompletableFuture.supplyAsync(call, ThreadPerTask.EXECUTOR)).failsWithin(TIMEOUT)
			.withThrowableThat()
			.withMessageContaining(FAILURE);
		assertThat(this.context.locks.registry().obtain(key).tryAcquire()).hasValueSatisfying(Lease::close);
	}

	private static InMemoryLocks startWithListenerThatFailsOn(Class<?> eventType) {
		InMemoryLocks locks = new InMemoryLocks(new RegistrySettings("test", TIMEOUT, TIMEOUT), List.of((event) -> {
			if (eventType.isInstance(event)) {
				throw new IllegalStateException("listener failed");
			}
		}));
		locks.registry().start();
		return locks;
	}

	static class Work {

		@SingletonJob(key = "work")
		String job() {
			return "done";
		}

		@SingletonJob(key = "work")
		CompletableFuture<String> futureJob() {
			return CompletableFuture.completedFuture("done");
		}

		@SingletonJob(key = "work")
		Mono<String> monoJob() {
			return Mono.just("done");
		}

		@SingletonJob(key = "work", minHold = "1h")
		CompletableFuture<String> jobWithMinHold(CompletableFuture<String> result) {
			return result;
		}

		@WithLock("work")
		CompletableFuture<String> futureWithLock() {
			return CompletableFuture.completedFuture("done");
		}

		@WithPermit(key = "limit", permits = "1")
		Flux<String> fluxWithPermit() {
			return Flux.just("done");
		}

	}

}
