package io.dlock.internal.store.redis;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.IntStream;

import io.dlock.Lease;
import io.dlock.testing.RedisCluster;
import io.dlock.testing.RedisDocumentation;
import io.dlock.testing.RedisServer;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.beans.factory.config.YamlPropertiesFactoryBean;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.core.io.ByteArrayResource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests that held locks survive the failure of a master with the Redis Cluster settings
 * that the documentation recommends, which are read from there.
 */
@Tag("slow")
@Tag("weekly")
class ClusterSettingsTests {

	@RegisterExtension
	final TestApplications applications = new TestApplications(Duration.ofSeconds(20), Duration.ofSeconds(2));

	@Test
	void heldLocksSurviveWhenMasterIsKilled() throws Exception {
		assertHeldLocksSurvive(startDocumentedCluster(), documentedProperties(), RedisServer::kill);
	}

	@Test
	void heldLocksSurviveWhenMasterHangs() throws Exception {
		assertHeldLocksSurvive(startDocumentedCluster(), documentedProperties(), RedisServer::pause);
	}

	@Test
	void heldLocksSurviveDefaultNodeTimeoutWithLongerTtl() throws Exception {
		Properties properties = documentedProperties();
		properties.setProperty("dlock.ttl", "45s");
		assertHeldLocksSurvive(RedisCluster.start(Duration.ofSeconds(15)), properties, RedisServer::pause);
	}

	private void assertHeldLocksSurvive(RedisCluster cluster, Properties properties, Consumer<RedisServer> fault)
			throws Exception {
		this.applications.use(cluster);
		Duration ttl = DurationStyle.detectAndParse(properties.getProperty("dlock.ttl"));
		RedisServer master = cluster.masters().get(0);
		List<String> keys = IntStream.range(0, 1000)
			.mapToObj((i) -> "lock-" + i)
			.filter((key) -> cluster.masterOf("dlock:{" + key + "}") == master)
			.limit(30)
			.toList();
		TestApplication holder = start(cluster, properties);
		TestApplication waiter = start(cluster, properties);
		List<Lease> leases = new ArrayList<>();
		for (String key : keys) {
			leases.add(holder.lock(key).acquire());
		}
		CompletableFuture<Lease> waiting = waiter.lock(keys.get(0)).acquireAsync();
		// The worst time for a failure is just before the renewals.
		Duration initial = leases.get(leases.size() - 1).remaining();
		await().until(() -> leases.stream().anyMatch((lease) -> initial.minus(lease.remaining()).toMillis() > 2500));
		fault.accept(master);
		long failedAt = System.nanoTime();
		await()
			.until(() -> leases.stream().allMatch((lease) -> !lease.isValid() || isRenewedSince(failedAt, lease, ttl)));
		System.out.printf("Renewed all leases %s ms after the failure%n",
				Duration.ofNanos(System.nanoTime() - failedAt).toMillis());
		assertThat(leases).allMatch(Lease::isValid);
		assertThat(waiting).isNotDone();
		leases.forEach(Lease::close);
		assertThat(waiting).succeedsWithin(ttl).satisfies(Lease::close);
	}

	private static boolean isRenewedSince(long nanoTime, Lease lease, Duration ttl) {
		return lease.remaining().plusNanos(System.nanoTime() - nanoTime).compareTo(ttl) > 0;
	}

	/** Starts an application with the documented properties, apart from the address. */
	private TestApplication start(RedisCluster cluster, Properties documented) {
		List<String> properties = new ArrayList<>(TestApplications.storeProperties(cluster));
		documented.forEach((name, value) -> {
			if (!name.toString().startsWith("dlock.cluster.nodes")) {
				properties.add(name + "=" + value);
			}
		});
		return this.applications.run(properties.toArray(String[]::new)).awaitConnected();
	}

	private static RedisCluster startDocumentedCluster() throws IOException {
		return RedisCluster.startWith(RedisDocumentation.block("<!-- conf: cluster -->"));
	}

	private static Properties documentedProperties() throws IOException {
		String text = String.join("\n", RedisDocumentation.block("<!-- conf: cluster application -->"));
		YamlPropertiesFactoryBean yaml = new YamlPropertiesFactoryBean();
		yaml.setResources(new ByteArrayResource(text.getBytes(StandardCharsets.UTF_8)));
		return yaml.getObject();
	}

}
