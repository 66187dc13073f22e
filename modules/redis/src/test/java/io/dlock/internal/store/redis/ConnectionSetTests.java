package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

import io.dlock.internal.store.CommandNotSentException;
import io.dlock.internal.store.StoreTimer;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.CALLS_REAL_METHODS;
import static org.mockito.Mockito.RETURNS_DEEP_STUBS;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.withSettings;

/**
 * Tests for {@link ConnectionSet}.
 */
@Tag("valkey")
class ConnectionSetTests {

	private final StoreTimer timer = new StoreTimer();

	private final RedisStoreContext context = new RedisStoreContext(mock(), new RedisKeys("dlock:"), "app", mock(),
			this.timer, Duration.ofMinutes(1), mock(), mock());

	@AfterEach
	void closeTimer() {
		this.timer.close();
	}

	/** The server may vanish between the handshake and the subscription. */
	@Test
	void abandonEndsWaitForSubscription() {
		StatefulRedisPubSubConnection<String, String> pubSub = mock(RETURNS_DEEP_STUBS);
		ConnectionSet connections = mock(ConnectionSet.class,
				withSettings().useConstructor(this.context, (Supplier<?>) () -> pubSub)
					.defaultAnswer(CALLS_REAL_METHODS));
		given(pubSub.async().subscribe("channel").toCompletableFuture()).willAnswer((invocation) -> {
			connections.abandon("the master was replaced");
			return new CompletableFuture<>();
		});
		assertThatThrownBy(() -> connections.subscribe("channel", "key"))
			.hasRootCauseMessage("the master was replaced");
	}

	/** The sentinels also consider a master down if it responds with such an error. */
	@Test
	void serverThatRespondsWithErrorsIsNotWorking() {
		StatefulRedisPubSubConnection<String, String> pubSub = mock();
		ConnectionSet connections = mock(ConnectionSet.class,
				withSettings().useConstructor(this.context, (Supplier<?>) () -> pubSub)
					.defaultAnswer(CALLS_REAL_METHODS));
		assertThat(connections.isWorking(Duration.ofHours(1))).isFalse();
		respond(connections, CompletableFuture.completedFuture("OK"));
		assertThat(connections.isWorking(Duration.ofHours(1))).isTrue();
		respond(connections, CompletableFuture.failedFuture(new RedisCommandExecutionException("MISCONF")));
		respond(connections, CompletableFuture.completedFuture("OK"));
		assertThat(connections.isWorking(Duration.ofHours(1))).isFalse();
	}

	private static void respond(ConnectionSet connections, CompletableFuture<String> response) {
		assertThat(connections.sendMonitored("connection", () -> response, mock(Runnable.class))).isDone();
	}

	@Test
	void closeFailsDelayedAcquisitionAsNotSent() {
		StatefulRedisPubSubConnection<String, String> pubSub = mock();
		given(pubSub.closeAsync()).willReturn(CompletableFuture.completedFuture(null));
		ConnectionSet connections = mock(ConnectionSet.class,
				withSettings().useConstructor(this.context, (Supplier<?>) () -> pubSub)
					.defaultAnswer(CALLS_REAL_METHODS));
		connections.delayAcquisitionsUntil(System.nanoTime() + Duration.ofSeconds(5).toNanos());
		CompletableFuture<List<Object>> acquisition = connections.run(LockScript.ACQUIRE, new String[] { "key" },
				"a:1");
		connections.close();
		assertThat(acquisition).failsWithin(Duration.ZERO)
			.withThrowableThat()
			.withCauseInstanceOf(CommandNotSentException.class);
	}

}
