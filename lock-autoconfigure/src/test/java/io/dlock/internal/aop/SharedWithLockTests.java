package io.dlock.internal.aop;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;

import io.dlock.Lease;
import io.dlock.LeaseDescription;
import io.dlock.LockKind;
import io.dlock.LockLostException;
import io.dlock.LockRegistry;
import io.dlock.LockTimeoutException;
import io.dlock.LockedRunnable;
import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.WithLock;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

/**
 * Tests for {@link WithLock#permits()} and {@link WithLock#shared()}.
 */
class SharedWithLockTests {

	private final AopTestContext context = new AopTestContext();

	private final LockRegistry locks = this.context.locks.registry();

	private Methods methods;

	@BeforeEach
	void start() {
		this.context.setProperty("exports.limit", "2");
		this.methods = this.context.start(Methods.class);
	}

	@AfterEach
	void close() {
		this.context.close();
	}

	@Test
	void permitsFromPlaceholderLimitCallsAndNestedCallReusesPermit() throws InterruptedException {
		try (Lease first = this.locks.obtainSemaphore("export", 2).acquire()) {
			this.methods.export(
					() -> this.methods.export(() -> assertThat(this.locks.leases()).extracting(LeaseDescription::kind)
						.containsExactly(LockKind.SEMAPHORE, LockKind.SEMAPHORE)));
			try (Lease second = this.locks.obtainSemaphore("export", 2).acquire()) {
				assertThatExceptionOfType(LockTimeoutException.class).isThrownBy(() -> this.methods.export(() -> {
				}));
			}
		}
	}

	@Test
	void methodThatReturnsFutureTakesAnotherPermitUntilItCompletes() {
		CompletableFuture<String> work = new CompletableFuture<>();
		CompletableFuture<String> result = this.locks.obtainSemaphore("export", 2).call(() -> {
			CompletableFuture<String> started = this.methods.exportAsync(work);
			assertThatExceptionOfType(LockTimeoutException.class).isThrownBy(() -> this.methods.exportAsync(work));
			return started;
		});
		assertThat(this.locks.leases()).hasSize(1);
		work.complete("done");
		assertThat(result).succeedsWithin(AopTestContext.TIMEOUT);
		assertThat(this.context.isHeld("export")).isFalse();
	}

	@Test
	void asynchronousPermitUnderExclusiveLockFailsInsteadOfWaitingForIt() {
		this.locks.obtain("export").run(() -> {
			assertThatIllegalStateException().isThrownBy(() -> this.methods.exportAsync(new CompletableFuture<>()))
				.withMessageContaining("holds the exclusive lock");
			assertThatIllegalStateException().isThrownBy(this.locks.obtainSemaphore("export", 2)::acquireAsync);
		});
	}

	@Test
	void permitIsRenewed() {
		this.methods.export(() -> this.context.locks.advance(Duration.ofMinutes(1)));
		assertThat(this.context.log()).containsExactly("acquired export", "released export");
	}

	@Test
	void lossOfPermitInterruptsMethod() {
		assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> this.methods.export(() -> {
			this.context.locks.takeOver("export");
			assertThatExceptionOfType(InterruptedException.class).isThrownBy(new CountDownLatch(1)::await);
		}));
	}

	@Test
	void sharedMethodExcludesOnlyWriters() throws InterruptedException {
		try (Lease reader = this.locks.obtainReadWriteLock("catalog").readLock().acquire()) {
			this.methods.read(() -> assertThat(this.locks.leases()).extracting(LeaseDescription::kind)
				.containsExactly(LockKind.SHARED_LOCK, LockKind.SHARED_LOCK));
			assertThatExceptionOfType(LockTimeoutException.class).isThrownBy(() -> this.methods.write(() -> {
			}));
		}
		this.context.locks.holdElsewhere("catalog");
		assertThatExceptionOfType(LockTimeoutException.class).isThrownBy(() -> this.methods.read(() -> {
		}));
	}

	@Test
	void writerMayCallReaderButNotViceVersa() {
		this.methods.write(() -> this.methods.read(() -> assertThat(this.locks.leases()).hasSize(1)));
		assertThatIllegalStateException().isThrownBy(() -> this.methods.read(() -> this.methods.write(() -> {
		})));
		assertThat(this.context.isHeld("catalog")).isFalse();
	}

	@Test
	void jobCanUsePermitsButIsSkippedWhileItsKeyHasReaders() throws InterruptedException {
		this.methods.job(() -> this.methods.export(() -> this.context.log().add("ran")));
		try (Lease reader = this.locks.obtainReadWriteLock("job").readLock().acquire()) {
			this.methods.job(() -> this.context.log().add("ran"));
		}
		assertThat(this.context.log()).containsOnlyOnce("ran");
	}

	static class Methods {

		@WithLock(key = "export", permits = "${exports.limit}", waitTimeout = "0s")
		<E extends Exception> void export(LockedRunnable<E> work) throws E {
			work.run();
		}

		@WithLock(key = "export", permits = "${exports.limit}", waitTimeout = "0s")
		CompletableFuture<String> exportAsync(CompletableFuture<String> work) {
			return work;
		}

		@WithLock(key = "catalog", shared = true, waitTimeout = "0s")
		void read(Runnable work) {
			work.run();
		}

		@WithLock(key = "catalog", waitTimeout = "0s")
		void write(Runnable work) {
			work.run();
		}

		@SingletonJob(key = "job")
		void job(Runnable work) {
			work.run();
		}

	}

}
