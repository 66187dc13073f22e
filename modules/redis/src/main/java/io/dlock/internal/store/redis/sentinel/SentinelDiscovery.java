package io.dlock.internal.store.redis.sentinel;

import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import io.dlock.internal.store.redis.sentinel.SentinelIdentity.Peer;
import io.lettuce.core.RedisConnectionException;
import org.jspecify.annotations.Nullable;

/**
 * Completes a list of one or two addresses with the other sentinels.
 * <ol>
 * <li>A sentinel's <em>name</em> is its ID, so it counts once, however many addresses
 * lead to it. Without discovery, its name is its address.
 * <li>Only listed sentinels add others, so an instance follows a listed address that is
 * pointed at another installation.
 * <li>Sentinels never forget a peer, so a peer is polled only while it responds, or while
 * a listed sentinel hears it.
 * <li>A peer counts only once it has responded, because it may announce an address that
 * this instance cannot use. It then keeps counting, because a sentinel that is reset or
 * restarted during a partition forgets the other side. Only a whole group of at least
 * three that knows no other sentinel lowers the count.
 * <li>If a listed sentinel may be cut off, all of its peers are polled and counted. They
 * are also polled while no listed sentinel responds, because none could report a return.
 * </ol>
 * Apart from {@link #isEnabled()}, this class is not thread-safe.
 */
final class SentinelDiscovery {

	/** A list of this size is taken to be complete, and so is a group of this size. */
	private static final int USUAL_SIZE = 3;

	/** Limits the threads and connections that the sentinels can cause. */
	private static final int MAX_DISCOVERED = 8;

	private final List<String> listed;

	/** What the sentinel at each listed address has said last. */
	private final Map<String, SentinelIdentity> identities = new HashMap<>();

	/** The name of the sentinel that has responded last at each address. */
	private final Map<String, String> names = new HashMap<>();

	private Map<String, Peer> discovered = Map.of();

	private boolean active;

	/** The most sentinels that have responded at the same time. */
	private int reached;

	SentinelDiscovery(List<String> listed) {
		this.listed = listed;
	}

	boolean isEnabled() {
		return this.listed.size() < USUAL_SIZE;
	}

	/**
	 * Starts the discovery if a sentinel knows more sentinels than are listed.
	 * @return whether the discovery has started, so that sentinels must be identified
	 */
	boolean startIfIncomplete(@Nullable MasterState state) {
		this.active |= isEnabled() && state != null && state.sentinels() > this.listed.size();
		return this.active;
	}

	/**
	 * Records a {@linkplain #verify verified} response, and revises the discovered
	 * sentinels.
	 * @param failing the addresses whose latest poll has failed
	 */
	void onResponse(String address, @Nullable SentinelIdentity identity, Set<String> failing) {
		this.names.put(address, (identity != null) ? identity.id() : address);
		if (identity != null && this.listed.contains(address)) {
			this.identities.put(address, identity);
		}
		if (!this.identities.isEmpty()) {
			discover(failing);
		}
		int responding = countNames(this.names.keySet().stream().filter((each) -> !failing.contains(each)));
		this.reached = Math.max(this.reached, responding);
		if (isWholeGroup(responding, failing)) {
			this.reached = responding;
			this.identities.keySet().removeAll(failing);
			this.names.keySet().removeAll(failing);
		}
	}

	/** Throws an exception if a response from the given address must not count. */
	void verify(String address, @Nullable SentinelIdentity identity, Set<String> failing) {
		boolean isListed = this.listed.contains(address);
		if (identity == null) {
			// It could be one of the discovered sentinels, and would then count twice.
			if (!isListed || this.discovered.keySet().stream().anyMatch((each) -> responds(each, failing))) {
				throw new RedisConnectionException("it rejected SENTINEL MYID or SENTINEL SENTINELS");
			}
			return;
		}
		Peer announced = this.discovered.get(address);
		if (!isListed && (announced == null || !announced.id().equals(identity.id()))) {
			throw new RedisConnectionException("it is not the sentinel that was announced at this address");
		}
	}

	private void discover(Set<String> failing) {
		boolean pollAll = failing.containsAll(this.listed)
				|| this.identities.values().stream().anyMatch(SentinelDiscovery::mayBeCutOff);
		Predicate<Peer> alive = (peer) -> peer.heard() || responds(peer.address(), failing);
		Stream<Peer> announced = peers().filter((peer) -> pollAll || alive.test(peer))
			.sorted(Comparator.comparing((peer) -> !alive.test(peer)));
		Stream<Peer> retained = hasMovedToOtherInstallation() ? Stream.empty()
				: this.discovered.values().stream().filter((peer) -> responds(peer.address(), failing));
		List<String> listedNames = this.listed.stream().map(this::nameOf).toList();
		Map<String, Peer> revised = new HashMap<>();
		for (Peer peer : Stream.concat(announced, retained).toList()) {
			boolean isListed = listedNames.contains(peer.id()) || this.listed.contains(peer.address());
			if (!isListed && peer.hasAddress() && revised.size() < MAX_DISCOVERED) {
				revised.putIfAbsent(peer.address(), peer);
			}
		}
		this.discovered = revised;
		this.names.keySet().removeIf((address) -> !isPolled(address));
	}

	private Stream<Peer> peers() {
		return this.identities.values().stream().flatMap((identity) -> identity.peers().stream());
	}

	/** A sentinel without peers proves nothing, because it may just have restarted. */
	private boolean hasMovedToOtherInstallation() {
		Set<String> ids = Stream.concat(peers().map(Peer::id), this.listed.stream().map(this::nameOf))
			.collect(Collectors.toSet());
		return peers().findAny().isPresent()
				&& this.discovered.values().stream().map(Peer::id).noneMatch(ids::contains);
	}

	/** Returns whether the peers that a sentinel has lost could fail over without it. */
	private static boolean mayBeCutOff(SentinelIdentity identity) {
		long group = 1 + identity.peers().stream().filter(Peer::heard).count();
		return group < USUAL_SIZE && 2 * group <= identity.peers().size();
	}

	/** Returns whether a full group responds, and remembers no other sentinel. */
	private boolean isWholeGroup(int responding, Set<String> failing) {
		Set<Integer> sizes = this.identities.entrySet()
			.stream()
			.filter((entry) -> !failing.contains(entry.getKey()))
			.map((entry) -> 1 + entry.getValue().peers().size())
			.collect(Collectors.toSet());
		return responding >= USUAL_SIZE && sizes.equals(Set.of(responding));
	}

	private boolean responds(String address, Set<String> failing) {
		return hasResponded(address) && !failing.contains(address);
	}

	boolean hasResponded(String address) {
		return this.names.containsKey(address);
	}

	/**
	 * Returns whether an address is suspect. It is not if all sentinels have responded
	 * before, because one that restarts is dropped and then discovered again.
	 */
	boolean isOnlyAnnounced(String address) {
		return !this.listed.contains(address) && !hasResponded(address) && this.reached <= this.discovered.size();
	}

	boolean isPolled(String address) {
		return this.listed.contains(address) || this.discovered.containsKey(address);
	}

	/** Returns the unlisted sentinels that must be polled, by their address. */
	Map<String, Peer> discovered() {
		return this.discovered;
	}

	String nameOf(String address) {
		return this.names.getOrDefault(address, address);
	}

	/** Returns the names of the sentinels whose reports still apply. */
	Set<String> names() {
		return Set.copyOf(this.names.values());
	}

	/** Returns the number of sentinels that count, including the silent ones. */
	int count() {
		return this.identities.values()
			.stream()
			.filter(SentinelDiscovery::mayBeCutOff)
			.mapToInt((identity) -> 1 + identity.peers().size())
			.reduce(Math.max(this.reached, countNames(this.listed.stream())), Math::max);
	}

	private int countNames(Stream<String> addresses) {
		return (int) addresses.map(this::nameOf).distinct().count();
	}

}
