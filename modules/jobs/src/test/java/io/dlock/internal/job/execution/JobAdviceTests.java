package io.dlock.internal.job.execution;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.LockTimeoutException;
import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.WithPermit;
import io.dlock.context.CurrentJob;
import io.dlock.context.CurrentLock;
import io.dlock.internal.aop.AdviceOrderTests;
import io.dlock.internal.aop.AopTestContext;
import io.dlock.internal.job.JobTestContext;
import io.dlock.reactive.ReactiveLocks;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;

import org.springframework.security.access.AccessDeniedException;
import org.springframework.security.access.prepost.PreAuthorize;
import org.springframework.security.core.context.SecurityContextHolder;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatNoException;
import static org.awaitility.Awaitility.await;

/**
 * Tests for jobs in combination with read locks, permits and method security.
 */
class JobAdviceTests {

	private final JobTestContext context = new JobTestContext();

	private final LockRegistry locks = this.context.locks.registry();

	@AfterEach
	void close() {
		SecurityContextHolder.clearContext();
		this.context.close();
	}

	@Test
	void jobIsSkippedWhileItsKeyHasReaders() throws InterruptedException {
		Jobs jobs = this.context.start(Jobs.class);
		jobs.plain(() -> this.context.log().add("ran"));
		try (Lease reader = this.locks.obtainReadWriteLock("job").readLock().acquire()) {
			jobs.plain(() -> this.context.log().add("ran"));
		}
		assertThat(this.context.log()).containsOnlyOnce("ran");
	}

	@Test
	void currentJobWorksInsidePermit() {
		Jobs jobs = this.context.start(Jobs.class);
		assertThat(jobs.withPermit(() -> CurrentJob.attempt() + CurrentLock.lease().key())).isEqualTo("1job");
		assertThat(jobs.reactiveWithPermit(ReactiveLocks.fromCallable(() -> "attempt " + CurrentJob.attempt())).block())
			.isEqualTo("attempt 1");
	}

	@Test
	void stoppedPermitKeepsLockOfJobUntilFutureCompletes() {
		CompletableFuture<String> work = new CompletableFuture<>();
		CompletableFuture<String> result = this.context.start(Jobs.class).futureWithPermit(work);
		this.context.locks.advance(Duration.ofMinutes(5));
		assertThat(result).failsWithin(AopTestContext.TIMEOUT);
		assertThat(this.context.isHeld("job")).isTrue();
		work.complete("done");
		await().until(() -> !this.context.isHeld("job"));
	}

	@Test
	void directCallKeepsWaitingForPermitAfterCancel() {
		Jobs jobs = this.context.start(Jobs.class);
		Lease holder = this.locks.obtain("model").tryAcquire().orElseThrow();
		Disposable subscriber = jobs.waitingForPermit(Mono.fromRunnable(() -> this.context.log().add("ran")))
			.subscribe();
		await().until(() -> this.context.log().contains("listening model"));
		subscriber.dispose();
		assertThat(this.context.isHeld("job")).isTrue();
		holder.close();
		await().until(() -> this.context.log().contains("ran") && !this.context.isHeld("job"));
	}

	@Test
	void timeoutOfPermitFailsJobAndReleasesLock() {
		Jobs jobs = this.context.start(Jobs.class);
		this.context.locks.holdElsewhere("model");
		List<ThrowingCallable> calls = List.of(() -> jobs.withPermit(() -> "never"),
				jobs.reactiveWithPermit(Mono.empty())::block);
		for (ThrowingCallable call : calls) {
			assertThatExceptionOfType(LockTimeoutException.class).isThrownBy(call).withMessageContaining("'model'");
			assertThat(this.locks.leases()).isEmpty();
		}
	}

	@ParameterizedTest
	@ValueSource(classes = { AdviceOrderTests.Security.class, AdviceOrderTests.SecurityInTransactions.class })
	void callWhenAccessIsDeniedDoesNotAcquireLock(Class<?> configuration) {
		Jobs jobs = this.context.start(Jobs.class, configuration);
		ThrowingCallable call = () -> jobs.secured(() -> this.context.log().add("ran"));
		AdviceOrderTests.logIn("CUSTOMER");
		assertThatExceptionOfType(AccessDeniedException.class).isThrownBy(call);
		assertThat(this.context.log()).isEmpty();
		AdviceOrderTests.logIn("SHIPPING");
		assertThatNoException().isThrownBy(call);
		assertThat(this.context.log()).containsExactly("acquired job", "ran", "released job");
	}

	static class Jobs {

		@SingletonJob(key = "job")
		void plain(Runnable work) {
			work.run();
		}

		@PreAuthorize("hasRole('SHIPPING')")
		@SingletonJob(key = "job")
		void secured(Runnable work) {
			work.run();
		}

		@WithPermit(key = "model", permits = "2")
		@SingletonJob(key = "job")
		String withPermit(Supplier<String> work) {
			return work.get();
		}

		@WithPermit(key = "model", permits = "2", waitTimeout = "1h")
		@SingletonJob(key = "job")
		Mono<String> waitingForPermit(Mono<String> work) {
			return work;
		}

		@WithPermit(key = "model", permits = "2", maxHold = "5m")
		@SingletonJob(key = "job")
		CompletableFuture<String> futureWithPermit(CompletableFuture<String> work) {
			return work;
		}

		@WithPermit(key = "model", permits = "2")
		@SingletonJob(key = "job")
		Mono<String> reactiveWithPermit(Mono<String> work) {
			return work;
		}

	}

}
