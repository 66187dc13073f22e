package io.dlock.internal.store.redis.sentinel;

import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;

import io.dlock.internal.store.redis.sentinel.SentinelIdentity.Peer;
import io.lettuce.core.RedisConnectionException;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for {@link SentinelDiscovery}. The sentinel with the ID {@code a} announces the
 * address {@code a:1}.
 */
class SentinelDiscoveryTests {

	private static final String SERVICE = "service:1";

	private final Set<String> failing = new HashSet<>();

	private SentinelDiscovery discovery = new SentinelDiscovery(List.of(SERVICE));

	@Test
	void startsOnlyForShortListThatIsIncomplete() {
		assertThat(new SentinelDiscovery(List.of("a:1", "b:1", "c:1")).startIfIncomplete(knowing(5))).isFalse();
		assertThat(new SentinelDiscovery(List.of("a:1", "b:1")).startIfIncomplete(knowing(2))).isFalse();
		assertThat(this.discovery.startIfIncomplete(knowing(3))).isTrue();
	}

	@Test
	void peerCountsOnlyOnceItHasResponded() {
		respond(SERVICE, "a", heard("b"), heard("c"));
		assertThat(this.discovery.discovered()).containsOnlyKeys("b:1", "c:1");
		assertThat(this.discovery.count()).isEqualTo(1);
		respond("b:1", "b");
		assertThat(this.discovery.count()).isEqualTo(2);
	}

	@Test
	void sentinelCountsOnceWhenListedAddressMovesToIt() {
		discoverThree();
		respond(SERVICE, "b", heard("a"), heard("c"));
		assertThat(this.discovery.discovered()).containsOnlyKeys("a:1", "c:1");
		respond("a:1", "a");
		assertThat(this.discovery.names()).containsOnly("a", "b", "c");
		assertThat(this.discovery.count()).isEqualTo(3);
	}

	@Test
	void sentinelWithTwoListedAddressesCountsOnce() {
		this.discovery = new SentinelDiscovery(List.of(SERVICE, "alias:1"));
		discoverThree();
		respond("alias:1", "a", heard("b"), heard("c"));
		assertThat(this.discovery.names()).containsOnly("a", "b", "c");
	}

	@Test
	void rememberedPeerIsNotPolled() {
		respond(SERVICE, "a", heard("b"), heard("c"), silent("d"));
		assertThat(this.discovery.discovered()).containsOnlyKeys("b:1", "c:1");
	}

	@Test
	void silentPeerIsPolledWhileListedSentinelFails() {
		respond(SERVICE, "a", silent("b"), heard("c"));
		this.failing.add(SERVICE);
		respond("c:1", "c");
		assertThat(this.discovery.discovered()).containsOnlyKeys("b:1", "c:1");
	}

	@Test
	void allPeersOfIsolatedSentinelCount() {
		respond(SERVICE, "a", silent("b"), silent("c"));
		assertThat(this.discovery.count()).isEqualTo(3);
	}

	@Test
	void countSurvivesResetOfIsolatedSentinel() {
		discoverThree();
		this.failing.addAll(List.of("b:1", "c:1"));
		respond(SERVICE, "a");
		assertThat(this.discovery.count()).isEqualTo(3);
	}

	@Test
	void countFallsWhenAllSentinelsHaveBeenReplacedAndReset() {
		growToSix();
		this.failing.addAll(List.of("b:1", "c:1"));
		respond(SERVICE, "x", heard("y"), heard("z"), silent("a"), silent("b"), silent("c"));
		assertThat(this.discovery.count()).isEqualTo(6);
		respond(SERVICE, "x", heard("y"), heard("z"));
		assertThat(this.discovery.count()).isEqualTo(3);
	}

	@Test
	void removedListedSentinelDoesNotPreventThat() {
		this.discovery = new SentinelDiscovery(List.of(SERVICE, "b:1"));
		growToSix();
		respond("b:1", "b", heard("a"), heard("c"), heard("x"), heard("y"), heard("z"));
		this.failing.addAll(List.of("b:1", "c:1"));
		respond(SERVICE, "x", heard("y"), heard("z"));
		assertThat(this.discovery.count()).isEqualTo(3);
		assertThat(this.discovery.names()).containsOnly("x", "y", "z");
	}

	private void growToSix() {
		respond(SERVICE, "a", heard("b"), heard("c"), heard("x"), heard("y"), heard("z"));
		List.of("b", "c", "x", "y", "z").forEach((id) -> respond(id + ":1", id));
		assertThat(this.discovery.count()).isEqualTo(6);
	}

	@Test
	void peersAreReplacedWhenListedAddressLeadsToAnotherInstallation() {
		discoverThree();
		respond(SERVICE, "x", heard("y"), heard("z"));
		assertThat(this.discovery.discovered()).containsOnlyKeys("y:1", "z:1");
	}

	@Test
	void otherSentinelAtAnnouncedAddressIsRejected() {
		discoverThree();
		assertThatExceptionOfType(RedisConnectionException.class).isThrownBy(() -> respond("b:1", "x"));
	}

	@Test
	void discoveredSentinelAddsNoPeers() {
		discoverThree();
		respond("b:1", "b", heard("x"));
		assertThat(this.discovery.discovered()).containsOnlyKeys("b:1", "c:1");
	}

	@Test
	void numberOfDiscoveredSentinelsIsLimited() {
		respond(SERVICE, "a", IntStream.range(0, 100).mapToObj((i) -> heard("peer-" + i)).toArray(Peer[]::new));
		assertThat(this.discovery.discovered()).hasSize(8);
	}

	@Test
	void announcedAddressIsSuspectOnlyUntilAllSentinelsHaveResponded() {
		respond(SERVICE, "a", heard("b"), heard("c"));
		respond("b:1", "b");
		assertThat(this.discovery.isOnlyAnnounced("c:1")).isTrue();
		respond("c:1", "c");
		this.failing.add("c:1");
		respond(SERVICE, "a", heard("b"), silent("c"));
		respond(SERVICE, "a", heard("b"), heard("c"));
		assertThat(this.discovery.hasResponded("c:1")).isFalse();
		assertThat(this.discovery.isOnlyAnnounced("c:1")).isFalse();
	}

	private void discoverThree() {
		respond(SERVICE, "a", heard("b"), heard("c"));
		respond("b:1", "b");
		respond("c:1", "c");
	}

	private void respond(String address, String id, Peer... peers) {
		SentinelIdentity identity = new SentinelIdentity(id, List.of(peers));
		this.discovery.verify(address, identity, this.failing);
		this.discovery.onResponse(address, identity, this.failing);
	}

	private static Peer heard(String id) {
		return new Peer(id, id, 1, true);
	}

	private static Peer silent(String id) {
		return new Peer(id, id, 1, false);
	}

	private static MasterState knowing(int sentinels) {
		return MasterState.parse(Map.of("num-other-sentinels", Integer.toString(sentinels - 1)), 0);
	}

}
