package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.stream.Stream;

import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.LockStore.AcquireRequest;
import io.dlock.internal.store.LockStore.ReleaseRequest;
import io.dlock.internal.store.LockStore.RenewRequest;
import io.dlock.internal.store.StoreClient;
import io.dlock.testing.TcpProxy;
import io.dlock.testing.TestConnectionFactories;
import io.lettuce.core.resource.ClientResources;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that every request completes when Redis is unresponsive.
 */
@Tag("valkey")
class RequestTimeoutTests extends RedisTestSupport {

	@AutoClose("shutdown")
	private final ClientResources shared = ClientResources.create();

	/**
	 * Lettuce's timeouts run on these threads, which the application may share.
	 */
	@Test
	void requestsCompleteWhileLettuceThreadsAreBlocked() {
		assertComplete(RequestTimeoutTests::requests);
	}

	/** Unlike a script, a scan does not close an unresponsive connection. */
	@Test
	@Tag("slow")
	void listLocksCompletesWithoutConcurrentRequests() {
		assertComplete((one) -> Stream.of(one.store().listLocks(1)));
	}

	private void assertComplete(Function<StoreClient, Stream<CompletionStage<?>>> requests) {
		CompletableFuture<Void> unblock = new CompletableFuture<>();
		try (TcpProxy address = TcpProxy.to(this.server)) {
			StoreClient one = StoreClient.start("app:one",
					store(closeAfterTest(TestConnectionFactories.to(address, this.shared))));
			one.describe(KEY);
			this.shared.eventExecutorGroup().forEach((thread) -> thread.execute(unblock::join));
			address.stall();
			CompletableFuture<?>[] completions = requests.apply(one)
				.map(CompletionStage::toCompletableFuture)
				.map((request) -> request.handle((result, failure) -> "completed"))
				.toArray(CompletableFuture[]::new);
			assertThat(CompletableFuture.allOf(completions)).succeedsWithin(TEN_SECONDS);
		}
		finally {
			unblock.complete(null);
		}
	}

	private static Stream<CompletionStage<?>> requests(StoreClient one) {
		LockStore store = one.store();
		GrantId grant = one.grant(KEY, 1);
		return Stream.of(store.acquire(new AcquireRequest(grant, LONG_TTL, 0, Duration.ZERO, null)),
				store.renew(new RenewRequest(grant, 1, LONG_TTL, LockStore.EXCLUSIVE)),
				store.release(new ReleaseRequest(grant, Duration.ZERO, null)), store.revoke(grant, null),
				store.describe(KEY), store.listLocks(1), store.diagnose());
	}

}
