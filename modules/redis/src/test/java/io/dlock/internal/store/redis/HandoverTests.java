package io.dlock.internal.store.redis;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LockHolder;
import io.dlock.LockOptions;
import io.dlock.event.LockEvent;
import io.dlock.event.LockListeningEvent;
import io.dlock.history.ForwardingStore;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.core.ManualTimer;
import io.dlock.internal.core.PermitLeases;
import io.dlock.internal.core.RegistrySettings;
import io.dlock.internal.store.AcquireResult;
import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.Handover;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.LockStore.AcquireRequest;
import io.dlock.internal.store.StoreClient;
import io.dlock.internal.store.StoreListener;
import io.dlock.testing.RedisDocumentation;
import io.dlock.testing.RedisServer;
import io.dlock.testing.TcpProxy;
import io.dlock.testing.TestConnectionFactories;
import io.lettuce.core.RedisClient;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.codec.StringCodec;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.mockito.Mockito.doAnswer;
import static org.mockito.Mockito.doReturn;
import static org.mockito.Mockito.spy;

/**
 * Tests when the notification of a handover starts a lease, and when the waiter asks
 * Redis instead. The waiter's clock is manual, so it polls only when a test lets it.
 */
@Tag("valkey")
class HandoverTests extends RedisTestSupport {

	private static final Duration POLL_INTERVAL = TEN_SECONDS.dividedBy(3);

	private final ManualTimer time = new ManualTimer();

	private final List<LockEvent> events = new CopyOnWriteArrayList<>();

	private TcpProxy network;

	private StoreClient holder;

	private ObservedStore waiterStore;

	private DefaultLockRegistry waiter;

	@BeforeEach
	void holdLock() {
		this.network = TcpProxy.to(this.server);
		this.holder = start("holder");
		this.holder.acquire(KEY, 1, LONG_TTL);
	}

	@AfterEach
	void stopWaiter() {
		if (this.waiter != null) {
			this.waiter.stop(Duration.ZERO, Duration.ZERO);
		}
		if (this.network != null) { // Null if the test was skipped for lack of Redis.
			this.network.close();
		}
	}

	@ParameterizedTest
	@EnumSource
	void notificationCarriesGrant(Mode mode) {
		CompletableFuture<Lease> waiting = queue(mode);
		this.holder.release(KEY, 1);
		Lease lease = awaitLease(waiting);
		assertThat(this.waiterStore.requests).hasValue(1);
		assertThat(lease.fencingToken()).isEqualTo(storedHolder().fencingToken());
	}

	@Test
	void oneReleaseDeliversTokenOfGroupToAllReaders() {
		CompletableFuture<Lease> first = queue(Mode.READ_LOCK);
		CompletableFuture<Lease> second = queue(Mode.READ_LOCK);
		this.holder.release(KEY, 1);
		assertThat(List.of(awaitLease(first), awaitLease(second))).extracting(Lease::fencingToken)
			.containsOnly(storedHolder().fencingToken());
		assertThat(this.waiterStore.requests).hasValue(2);
	}

	// Validity

	@ParameterizedTest
	@EnumSource
	void leaseIsDatedFromRequestAndLimitedByGrantedTtl(Mode mode) {
		CompletableFuture<Lease> waiting = queue(mode);
		this.time.advance(Duration.ofMillis(100));
		stepClockOfRedis(Duration.ofMillis(200));
		this.holder.release(KEY, 1);
		Lease lease = awaitLease(waiting);
		Duration granted = this.waiterStore.handovers.get(0).ttl();
		assertThat(granted).isBetween(storedHolder().remaining(), LONG_TTL.minusMillis(200));
		assertThat(lease.remaining()).isEqualTo(granted.dividedBy(10).multipliedBy(9).minusMillis(100));
	}

	@ParameterizedTest
	@EnumSource
	void waiterAsksWhenClockStepLeavesLittleValidity(Mode mode) {
		CompletableFuture<Lease> waiting = queue(mode);
		stepClockOfRedis(LONG_TTL.dividedBy(2));
		this.holder.release(KEY, 1);
		awaitLease(waiting);
		assertThat(this.waiterStore.requests).hasValue(2);
		assertThat(storedHolder().remaining()).isGreaterThan(LONG_TTL.dividedBy(2));
	}

	// Forged, repeated, delayed and lost notifications

	@ParameterizedTest
	@EnumSource
	void waiterAsksWhenSecretIsNotThatOfLatestRequest(Mode mode) {
		CompletableFuture<Lease> waiting = queue(mode);
		String former = storedSecret();
		this.time.advance(POLL_INTERVAL);
		awaitResponses(2);
		publish(notification(former));
		awaitResponses(3);
		publish(notification("0".repeat(32)));
		awaitResponses(4);
		assertThat(waiting).isNotDone();
		assertThat(this.waiterStore.handovers).isEmpty();
	}

	@ParameterizedTest
	@EnumSource
	void repeatedNotificationCreatesNoSecondHolder(Mode mode) {
		CompletableFuture<Lease> first = queue(mode);
		String notification = notification(storedSecret());
		this.holder.release(KEY, 1);
		awaitLease(first).close();
		this.holder.acquire(KEY, 2, LONG_TTL);
		CompletableFuture<Lease> second = queue(mode);
		publish(notification);
		await().until(() -> this.waiterStore.hints.get() == 1);
		assertThat(second).isNotDone();
		assertThat(storedHolder().instanceId()).isEqualTo("holder");
	}

	@ParameterizedTest
	@EnumSource
	void waiterAsksWhenNotificationArrivesAfterGrantHasExpired(Mode mode) {
		CompletableFuture<Lease> waiting = queue(mode);
		this.network.replies().hold();
		this.holder.release(KEY, 1);
		this.time.suspend(LONG_TTL);
		this.server.deleteLock(KEY);
		this.holder.acquire(KEY, 2, LONG_TTL);
		this.network.resume();
		awaitResponses(2);
		assertThat(waiting).isNotDone();
		assertThat(storedHolder().instanceId()).isEqualTo("holder");
	}

	@ParameterizedTest
	@EnumSource
	void lostNotificationOnlyDelaysLeaseUntilNextPoll(Mode mode) {
		CompletableFuture<Lease> waiting = queue(mode);
		this.network.breakSubscriptions(TcpProxy.SubscriptionFault.MUTED);
		this.holder.release(KEY, 1);
		long token = storedHolder().fencingToken();
		this.time.advance(POLL_INTERVAL);
		assertThat(awaitLease(waiting).fencingToken()).isEqualTo(token);
		assertThat(this.waiterStore.handovers).isEmpty();
	}

	@ParameterizedTest
	@EnumSource
	void grantThatIsRevokedBeforeDeliveryIsLostAndKeepsLock(Mode mode) {
		CompletableFuture<Lease> waiting = queue(mode);
		this.network.replies().hold();
		this.holder.release(KEY, 1);
		GrantId granted = GrantId.of(storedHolder());
		assertThat(this.holder.revoke(KEY, granted.instanceId(), granted.counter())).isTrue();
		this.network.resume();
		Lease lease = awaitLease(waiting);
		await().until(() -> {
			this.time.advance(Duration.ZERO);
			return !lease.isValid();
		});
		assertThat(this.holder.tryAcquire(KEY, 2, LONG_TTL)).isInstanceOf(AcquireResult.Held.class);
	}

	// Requests in flight

	@Test
	void waiterAsksAgainWhenNotificationOvertakesResponse() {
		RedisClient direct = (RedisClient) this.factory.getRequiredNativeClient();
		LettuceConnectionFactory proxied = spy(proxiedFactory());
		RedisClient client = spy((RedisClient) proxied.getRequiredNativeClient());
		doAnswer((call) -> direct.connectPubSub()).when(client).connectPubSub(StringCodec.UTF8);
		doReturn(client).when(proxied).getRequiredNativeClient();
		startWaiter(store(proxied));
		this.network.replies().hold();
		CompletableFuture<Lease> waiting = this.waiter.obtain(KEY).acquireAsync();
		await().until(() -> cliLong("ZCARD", QUEUE) == 1);
		this.holder.release(KEY, 1);
		await().until(() -> this.waiterStore.hints.get() == 1);
		assertThat(waiting).isNotDone();
		this.network.resume();
		awaitLease(waiting);
		assertThat(this.waiterStore.requests).hasValue(2);
	}

	@Test
	void waiterAwaitsResponseWhenLaterRequestIsInFlight() {
		CompletableFuture<Lease> waiting = queue(Mode.LOCK);
		this.network.commands().hold();
		this.waiterStore.listener.notificationsMissed();
		this.holder.release(KEY, 1);
		await().until(() -> this.waiterStore.handovers.size() == 1);
		assertThat(this.waiterStore.responses).hasValue(1);
		this.time.suspend(Duration.ofMillis(1));
		this.network.resume();
		assertThat(awaitLease(waiting).remaining()).as("the full TTL, which only the response grants")
			.isEqualTo(LONG_TTL.dividedBy(10).multipliedBy(9).minusMillis(1));
	}

	// Replicas and other connections

	@Test
	void waiterAsksWhenReplicasMustAcknowledgeGrant() {
		startWaiter(
				store(this.factory, RedisStoreFixture.settings().minAcks(1).ackTimeout(Duration.ofMillis(50)).build()));
		CompletableFuture<Lease> waiting = queue(Mode.LOCK);
		this.holder.release(KEY, 1);
		awaitResponses(2);
		assertThat(waiting).as("there is no replica").isNotDone();
	}

	/**
	 * The waiter stays connected to the former master, which delivers messages that the
	 * new one does not count.
	 */
	@Test
	@EnabledIf(value = "io.dlock.testing.RedisServer#isInstalled", disabledReason = RedisServer.NOT_INSTALLED)
	void waiterThatIsSkippedAfterFailoverReceivesNoGrant() {
		this.server.cli("CONFIG", "SET", "repl-diskless-sync-delay", "0");
		try (RedisServer promoted = RedisServer.start("--replicaof", this.server.host(),
				Integer.toString(this.server.port()))) {
			await().until(() -> this.server.cli("INFO", "replication").contains("state=online"));
			CompletableFuture<Lease> waiting = queue(Mode.LOCK);
			this.server.cli("FAILOVER");
			await().until(() -> this.server.cli("INFO", "replication").contains("master_link_status:up"));
			StoreClient next = StoreClient.start("next", store(closeAfterTest(TestConnectionFactories.to(promoted))));
			next.queue(KEY, 1, LONG_TTL);
			StoreClient.start("holder", store(closeAfterTest(TestConnectionFactories.to(promoted)))).release(KEY, 1);
			assertThat(promoted.lock(KEY)).startsWith("next:1 ");
			promoted.cli("PUBLISH", channel(), "1 dlock:{last message}");
			await().until(() -> this.waiterStore.hints.get() > 0);
			assertThat(this.waiterStore.handovers).isEmpty();
			assertThat(waiting).isNotDone();
		}
	}

	@Test
	void notificationOnNewConnectionsIsOnlyHint() {
		StoreClient client = StoreClient.start("waiter", store(proxiedFactory()));
		CompletionStage<Handover> handover = client.queue(KEY, 1, LONG_TTL).handover();
		this.network.cut();
		await().until(() -> client.listener().connections().lastIndexOf("connected") > 0);
		this.holder.release(KEY, 1);
		client.awaitNotification(KEY, 1);
		assertThat(handover).isNotDone();
	}

	// Access control

	/** This is the limit that {@code SECURITY.md} describes. */
	@Test
	void clientThatCanReadQueueAndPublishCanForgeGrant() {
		CompletableFuture<Lease> waiting = queue(Mode.LOCK);
		publish(notification(storedSecret()));
		awaitLease(waiting);
		assertThat(storedHolder().instanceId()).isEqualTo("holder");
	}

	@Test
	void documentedAclKeepsOtherClientsFromReadingSecretsAndPublishing() throws IOException {
		List<String> command = new ArrayList<>(List.of("ACL", "SETUSER"));
		command.addAll(RedisDocumentation.user("<!-- conf: other rights -->"));
		this.server.cli(command.toArray(String[]::new));
		RedisClient client = (RedisClient) closeAfterTest(TestConnectionFactories.to(this.server, "app", "secret", 0))
			.getRequiredNativeClient();
		try (StatefulRedisConnection<String, String> connection = client.connect()) {
			RedisCommands<String, String> app = connection.sync();
			assertThatThrownBy(() -> app.hvals(WAITING)).hasMessageContaining("NOPERM");
			assertThatThrownBy(() -> app.publish("dlock:grants:waiter", "")).hasMessageContaining("NOPERM");
			assertThatThrownBy(app::slowlogGet).hasMessageContaining("NOPERM");
			assertThat(this.server.cli("ACL", "DRYRUN", "app", "MONITOR")).contains("no permissions");
		}
	}

	private void startWaiter(LockStore store) {
		this.waiterStore = new ObservedStore(store);
		this.waiter = new DefaultLockRegistry(this.waiterStore, new RegistrySettings("waiter", LONG_TTL, TEN_SECONDS),
				List.of(this.events::add), () -> this.time);
		this.waiter.start();
		assertThat(this.waiterStore.connected).succeedsWithin(LONG_TTL);
	}

	/** Has a long command timeout, so that traffic can be held back. */
	private LettuceConnectionFactory proxiedFactory() {
		return closeAfterTest(TestConnectionFactories
			.to(new RedisStandaloneConfiguration("127.0.0.1", this.network.port()), LONG_TTL));
	}

	/** Requests the lock, and returns once the waiter knows that it is queued. */
	private CompletableFuture<Lease> queue(Mode mode) {
		if (this.waiter == null) {
			startWaiter(store(proxiedFactory()));
		}
		this.events.clear();
		DistributedLock lock = switch (mode) {
			case LOCK -> this.waiter.obtain(KEY);
			case PERMIT -> PermitLeases.asLock(this.waiter, KEY, 2, LockOptions.defaults());
			case READ_LOCK -> this.waiter.obtainReadWriteLock(KEY).readLock();
		};
		CompletableFuture<Lease> waiting = lock.acquireAsync();
		await().until(() -> this.events.stream().anyMatch(LockListeningEvent.class::isInstance));
		return waiting;
	}

	private static Lease awaitLease(CompletableFuture<Lease> waiting) {
		await().until(waiting::isDone);
		return waiting.join();
	}

	private void awaitResponses(int count) {
		await().untilAsserted(() -> assertThat(this.waiterStore.responses).hasValue(count));
	}

	/** Ages the waiter's entry, whose expiry is a time on the clock of Redis. */
	private void stepClockOfRedis(Duration step) {
		String[] entry = this.server.cli("HVALS", WAITING).split(" ", 2);
		this.server.cli("HSET", WAITING, this.server.waiters(KEY),
				(Long.parseLong(entry[0]) - step.toMillis()) + " " + entry[1]);
	}

	private LockHolder storedHolder() {
		return this.holder.holder(KEY).orElseThrow();
	}

	private String storedSecret() {
		return this.server.cli("HVALS", WAITING).split(" ", -1)[3];
	}

	/** Returns the message that would hand the lock over to the waiter. */
	private String notification(String secret) {
		long counter = GrantId.parse(KEY, this.server.waiters(KEY)).counter();
		return "granted %s %s %s %s %s".formatted(secret, this.server.fence(KEY) + 1, LONG_TTL.toMillis(), counter,
				LOCK);
	}

	private void publish(String message) {
		assertThat(cliLong("PUBLISH", channel(), message)).isOne();
	}

	private String channel() {
		return "dlock:grants:" + this.waiter.instanceId();
	}

	enum Mode {

		LOCK, PERMIT, READ_LOCK

	}

	/** Records the waiter's traffic. */
	private static final class ObservedStore extends ForwardingStore {

		final AtomicInteger requests = new AtomicInteger();

		final AtomicInteger responses = new AtomicInteger();

		final AtomicInteger hints = new AtomicInteger();

		final List<Handover> handovers = new CopyOnWriteArrayList<>();

		final CompletableFuture<Void> connected = new CompletableFuture<>();

		StoreListener listener;

		ObservedStore(LockStore store) {
			super(store);
		}

		@Override
		public void start(String instanceId, StoreListener listener) {
			this.listener = listener;
			super.start(instanceId, new StoreListener() {

				@Override
				public void changed(GrantId id) {
					listener.changed(id);
					ObservedStore.this.hints.incrementAndGet();
				}

				@Override
				public void connected() {
					listener.connected();
					ObservedStore.this.connected.complete(null);
				}

			});
		}

		@Override
		public CompletionStage<AcquireResult> acquire(AcquireRequest request) {
			this.requests.incrementAndGet();
			CompletableFuture<AcquireResult> response = new CompletableFuture<>();
			super.acquire(request).thenApply(this::recordHandover).whenComplete((result, failure) -> {
				if (failure != null) {
					response.completeExceptionally(failure);
				}
				else {
					response.complete(result);
				}
				this.responses.incrementAndGet();
			});
			return response;
		}

		private AcquireResult recordHandover(AcquireResult result) {
			if (result instanceof AcquireResult.Queued queued && queued.handover() != null) {
				return queued
					.withHandover(queued.handover().whenComplete((handover, failure) -> this.handovers.add(handover)));
			}
			return result;
		}

	}

}
