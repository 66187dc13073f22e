package io.dlock.benchmarks;

import java.util.Map;

import io.dlock.LockRegistry;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

import org.springframework.context.ConfigurableApplicationContext;

/**
 * Redis servers with replicas and automatic failover.
 */
interface ReplicatedDeployment extends AutoCloseable {

	/** Returns the master, or one of them. */
	RedisServer master();

	/** Starts an application with the address of this deployment and other settings. */
	ConfigurableApplicationContext startDlock(Map<String, Object> settings);

	/** Adds the address of this deployment to Redisson's configuration. */
	void configure(Config redisson);

	/** Turns the network delay on or off. A warm-up is more effective without it. */
	void setDelayEnabled(boolean enabled);

	@Override
	void close();

	default LockClient connectDlock() {
		return connectDlock(Map.of());
	}

	default LockClient connectDlockWithoutConfirmation() {
		return connectDlock(Map.of("dlock.replicas.min-acks", 0));
	}

	private LockClient connectDlock(Map<String, Object> settings) {
		ConfigurableApplicationContext context = startDlock(settings);
		return new LockClient(context.getBean(LockRegistry.class)::obtain, context::close);
	}

	default LockClient connectRedisson() {
		Config config = new Config();
		config.setLockWatchdogTimeout(Library.TTL.toMillis());
		configure(config);
		RedissonClient client = Redisson.create(config);
		return new LockClient(client::getLock, client::shutdown);
	}

}
