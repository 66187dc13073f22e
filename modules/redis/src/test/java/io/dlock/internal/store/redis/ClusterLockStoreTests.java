package io.dlock.internal.store.redis;

import io.dlock.internal.store.LockStoreContract;
import io.dlock.testing.RedisServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.extension.RegisterExtension;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Runs the store contract against {@link RedisLockStore} on a Redis Cluster.
 */
@Tag("slow")
@EnabledIf(value = "io.dlock.testing.RedisServer#isInstalled", disabledReason = RedisServer.NOT_INSTALLED)
@Tag("valkey")
@Tag("weekly")
class ClusterLockStoreTests extends LockStoreContract {

	@RegisterExtension
	static final ClusterStoreFixture STORE = new ClusterStoreFixture();

	ClusterLockStoreTests() {
		super(STORE);
	}

	/** The connections to a cluster outlive a failover. */
	@Test
	void notificationDoesNotCarryGrant() {
		this.one.acquire(KEY, 1, LONG_TTL);
		assertThat(this.two.queue(KEY, 1, LONG_TTL).handover()).isNull();
		this.one.release(KEY, 1);
		this.two.awaitNotification(KEY, 1);
	}

}
