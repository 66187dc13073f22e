package io.dlock.internal.core;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.LockStore.Metadata;
import io.dlock.internal.store.LockStore.ReleaseRequest;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link ReleaseRetrier}.
 */
class ReleaseRetrierTests {

	private static final GrantId GRANT = new GrantId("a", "me", 1);

	private final ManualTimer time = new ManualTimer();

	private final StubLockStore store = new StubLockStore();

	private final StoreClient client = new StoreClient(this.store, "me");

	private final InitialConnect initialConnect = new InitialConnect(this.time);

	private final OutageTracker outageTracker = new OutageTracker(this.client, RegistryFixture.SETTINGS, this.time,
			new EventPublisher(new RegistryFixture().registry, List.of(), new SameThreadExecutor(), this.time),
			this.initialConnect, new ReconnectWindow(this.client, RegistryFixture.SETTINGS, this.time),
			(probe) -> this.retrier.prepareRelease(probe).run());

	private final ReleaseRetrier retrier = new ReleaseRetrier(
			new CommandQueue(this.client,
					new CommandTimeouts(this.client, RegistryFixture.SETTINGS, this.time, this.initialConnect,
							this.outageTracker),
					this.time),
			this.outageTracker, this.time, RegistryFixture.SETTINGS.ttl());

	private final CompletableFuture<Void> attempted = new CompletableFuture<>();

	@Test
	void releaseReportsFirstAttemptAndIsRetriedUntilConfirmed() {
		release();
		assertThat(this.attempted).isNotDone();
		next().timeOut();
		assertThat(this.attempted).isCompleted();
		this.time.advance(Duration.ofMillis(200));
		next().timeOut();
		assertThat(this.retrier.isIdle()).isFalse();
		this.time.advance(Duration.ofMillis(200));
		next().confirmed();
		assertThat(this.retrier.isIdle()).isTrue();
		this.time.advance(Duration.ofMinutes(1));
		assertThat(this.store.isIdle()).isTrue();
		assertThat(this.time.tasks()).isZero();
	}

	@Test
	void retriesStopAfterGrantHasExpired() {
		release();
		for (int second = 0; second < 30; second++) {
			while (!this.store.isIdle()) {
				assertThat(second).isLessThanOrEqualTo(21);
				next().timeOut();
			}
			this.time.advance(Duration.ofSeconds(1));
		}
		assertThat(this.retrier.isIdle()).isTrue();
	}

	@Test
	void retryDeductsElapsedTimeFromRetention() {
		this.retrier
			.prepareRelease(new ReleaseRequest(GRANT, Duration.ofSeconds(1), null), RegistryFixture.TTL, true,
					this.attempted)
			.run();
		next().timeOut();
		this.time.advance(Duration.ofMillis(100));
		assertThat(next().retention()).isEqualTo(Duration.ofMillis(900));
	}

	/** A stalled Redis server may execute an old request when it resumes. */
	@Test
	void unsentReleaseIsRetriedIndefinitely() {
		release();
		for (int second = 0; second < 30; second++) {
			next().failNotSent();
			this.time.advance(Duration.ofSeconds(1));
		}
		next().confirmed();
		assertThat(this.retrier.isIdle()).isTrue();
	}

	/** Otherwise a successful job would appear to be interrupted and run again. */
	@Test
	void releaseWithMetadataIsRetriedIndefinitely() {
		Metadata metadata = new Metadata("job", 1, "success", Duration.ofDays(30));
		this.retrier
			.prepareRelease(new ReleaseRequest(GRANT, Duration.ZERO, metadata), RegistryFixture.TTL, true,
					this.attempted)
			.run();
		for (int second = 0; second < 60; second++) {
			next().timeOut();
			this.time.advance(Duration.ofSeconds(1));
		}
		StubLockStore.Release last = next();
		assertThat(last.request().metadata()).isEqualTo(metadata);
		last.confirmed();
		assertThat(this.retrier.isIdle()).isTrue();
	}

	@Test
	void releaseWithMetadataIsRetriedWithoutBackoff() {
		Metadata metadata = new Metadata("job", 1, "success", Duration.ofDays(30));
		this.retrier
			.prepareRelease(new ReleaseRequest(GRANT, Duration.ZERO, metadata), RegistryFixture.TTL, true,
					this.attempted)
			.run();
		for (int attempt = 0; attempt < 200; attempt++) {
			next().failNotSent();
			this.time.advance(Duration.ofMillis(100));
		}
		next().confirmed();
		assertThat(this.retrier.isIdle()).isTrue();
	}

	/** Otherwise many short-lived locks would cause thousands of retries per second. */
	@Test
	void retriesBackOffDuringLongOutage() {
		release();
		int attempts = 0;
		for (int i = 0; i < 200; i++) {
			while (!this.store.isIdle()) {
				this.store.next(StubLockStore.Release.class).timeOut();
				attempts++;
			}
			this.time.advance(Duration.ofMillis(100));
		}
		assertThat(attempts).isLessThan(35);
	}

	private void release() {
		this.retrier
			.prepareRelease(new ReleaseRequest(GRANT, Duration.ZERO, null), RegistryFixture.TTL, true, this.attempted)
			.run();
	}

	private StubLockStore.Release next() {
		StubLockStore.Release last = this.store.next(StubLockStore.Release.class);
		while (!this.store.isIdle()) {
			last.timeOut();
			last = this.store.next(StubLockStore.Release.class);
		}
		return last;
	}

}
