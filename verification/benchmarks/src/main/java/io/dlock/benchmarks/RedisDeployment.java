package io.dlock.benchmarks;

import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Supplier;

import io.lettuce.core.RedisClient;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.SetArgs;
import io.lettuce.core.api.sync.RedisCommands;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

import org.springframework.util.Assert;

/**
 * One or more Redis masters, with or without replicas.
 */
interface RedisDeployment extends Deployment {

	List<RedisServer> masters();

	/** Returns the number of replicas of each master. */
	int replicas();

	/** Adds the address of this deployment to Redisson's configuration. */
	void configure(Config redisson);

	/** Returns the first master. */
	default RedisServer master() {
		return masters().get(0);
	}

	@Override
	default Map<String, Supplier<LockClient>> peers() {
		Map<String, Supplier<LockClient>> peers = new LinkedHashMap<>();
		peers.put(BARE, this::connectBare);
		if (replicas() > 0) {
			peers.put("dlock, min-acks=0", this::connectDlockWithoutConfirmation);
		}
		peers.put("Redisson", this::connectRedisson);
		return peers;
	}

	@Override
	default long requests() {
		return masters().stream().mapToLong(RedisServer::requests).sum();
	}

	@Override
	default double cpuSeconds() throws IOException {
		double seconds = 0;
		for (RedisServer master : masters()) {
			seconds += master.cpuSeconds();
		}
		return seconds;
	}

	default LockClient connectDlockWithoutConfirmation() {
		return connectDlock(Map.of("dlock.replicas.min-acks", 0));
	}

	default RedissonClient startRedisson() {
		Config config = new Config();
		config.setLockWatchdogTimeout(TTL.toMillis());
		configure(config);
		return Redisson.create(config);
	}

	default LockClient connectRedisson() {
		RedissonClient client = startRedisson();
		return new LockClient(client::getLock, client::shutdown);
	}

	/** Sends {@code SET NX}, then {@code WAIT} if there are replicas, and a script. */
	private LockClient connectBare() {
		RedisClient client = RedisClient.create("redis://127.0.0.1:" + master().port());
		RedisCommands<String, String> redis = client.connect().sync();
		String script = redis
			.scriptLoad("return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1]) or 0");
		String prefix = "{b}"; // In a cluster, this slot belongs to the first master.
		Consumer<String> acquire = (key) -> {
			String reply = redis.set(prefix + key, "holder", SetArgs.Builder.nx().px(TTL));
			Assert.state("OK".equals(reply), "The lock is held");
			if (replicas() > 0) {
				redis.waitForReplication(replicas(), TTL.toMillis());
			}
		};
		return new LockClient(acquire,
				(key) -> redis.evalsha(script, ScriptOutputType.INTEGER, new String[] { prefix + key }, "holder"),
				client::shutdown, false);
	}

}
