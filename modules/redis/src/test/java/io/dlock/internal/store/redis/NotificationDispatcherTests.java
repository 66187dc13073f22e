package io.dlock.internal.store.redis;

import java.util.concurrent.CompletionStage;

import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.Handover;
import io.dlock.internal.store.RecordingListener;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link NotificationDispatcher} that {@link HandoverTests} cannot arrange with
 * a server.
 */
@Tag("valkey")
class NotificationDispatcherTests {

	private static final GrantId ID = new GrantId("a", "app", 7);

	private final RecordingListener listener = new RecordingListener();

	private final NotificationDispatcher dispatcher = createDispatcher();

	@Test
	void notificationOnAbandonedConnectionsIsOnlyHint() {
		CompletionStage<Handover> handover = this.dispatcher.expectHandover(ID, "abc");
		this.dispatcher.dispatch("granted abc 100 9000 7 dlock:{a}", false);
		assertThat(handover).isNotDone();
		assertThat(this.listener.notifications()).containsExactly(ID);
	}

	@Test
	void secretCanBeGuessedOnlyOnce() {
		CompletionStage<Handover> handover = this.dispatcher.expectHandover(ID, "abc");
		this.dispatcher.dispatch("granted abb 100 9000 7 dlock:{a}", true);
		this.dispatcher.dispatch("granted abc 100 9000 7 dlock:{a}", true);
		assertThat(handover).isNotDone();
	}

	/** In a cluster, a command for a key without a hash tag would start an outage. */
	@Test
	void notificationWithInvalidKeyIsIgnored() {
		this.dispatcher.dispatch("7 dlock:{}", true);
		this.dispatcher.dispatch("7 dlock:{}a}", true);
		assertThat(this.listener.notifications()).isEmpty();
	}

	@Test
	void secretsDifferBetweenRequestsAndConnections() {
		assertThat(this.dispatcher.nextSecret()).matches("\\p{XDigit}{32}")
			.isNotIn(this.dispatcher.nextSecret(), createDispatcher().nextSecret());
	}

	private NotificationDispatcher createDispatcher() {
		return new NotificationDispatcher(new RedisKeys("dlock:"), "app", this.listener);
	}

}
