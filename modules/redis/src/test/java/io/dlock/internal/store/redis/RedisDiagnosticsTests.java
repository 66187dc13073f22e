package io.dlock.internal.store.redis;

import java.util.List;
import java.util.Map;

import io.dlock.internal.store.StoreClient;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link RedisDiagnostics}.
 */
@Tag("valkey")
class RedisDiagnosticsTests extends RedisTestSupport {

	@BeforeEach
	void enablePersistence() {
		this.server.cli("CONFIG", "SET", "save", "60 1");
	}

	@Test
	void diagnoseWhenSettingsAreSafeReturnsNothing() {
		assertThat(problems(start("app:one"))).isEmpty();
		assertThat(this.server.cli("KEYS", "*")).as("keys written").isEmpty();
	}

	@Test
	void diagnoseReportsEvictionAndMissingPersistence() {
		this.server.cli("CONFIG", "SET", "maxmemory-policy", "volatile-lru");
		StoreClient one = start("app:one");
		assertThat(problems(one)).isEmpty();
		this.server.cli("CONFIG", "SET", "maxmemory", "100mb");
		this.server.cli("CONFIG", "SET", "save", "");
		assertThat(problems(one)).hasSize(2)
			.anySatisfy((problem) -> assertThat(problem).contains("maxmemory-policy is volatile-lru"))
			.anySatisfy((problem) -> assertThat(problem).contains("loses all locks when it restarts",
					"CONFIG SET appendonly yes"));
	}

	@Test
	void diagnoseIgnoresUnreadableSettings() {
		this.server.cli("CONFIG", "SET", "save", "");
		assertThat(problems(startWithAcl("app:limited", "allchannels", "-config"))).isEmpty();
		assertThat(problems(startWithAcl("app:limited", "allchannels", "-config", "-info"))).isEmpty();
	}

	/** Some managed services evict keys, but omit these fields. */
	@Test
	void evictionIsUnknownIfInfoOmitsMemorySettings() {
		RedisDiagnostics diagnostics = new RedisDiagnostics("Redis");
		assertThat(diagnostics.warnings(Map.of(), "used_memory:1\r\n")).singleElement()
			.asString()
			.contains("could not be checked", "noeviction");
		assertThat(diagnostics.warnings(Map.of(), "maxmemory_policy:volatile-lru\r\n")).singleElement()
			.asString()
			.contains("could not be checked");
		assertThat(diagnostics.warnings(Map.of(), "maxmemory:100\r\n")).singleElement()
			.asString()
			.contains("could not be checked");
		assertThat(diagnostics.warnings(Map.of(), "maxmemory_policy:noeviction\r\n")).isEmpty();
		assertThat(diagnostics.warnings(Map.of(), "maxmemory:0\r\n")).isEmpty();
	}

	@Test
	void persistenceIsNotReportedIfInfoOmitsIt() {
		assertThat(new RedisDiagnostics("Redis").warnings(Map.of("save", ""), "maxmemory:0\r\n")).isEmpty();
	}

	private static List<String> problems(StoreClient client) {
		return client.store().diagnose().toCompletableFuture().join();
	}

}
