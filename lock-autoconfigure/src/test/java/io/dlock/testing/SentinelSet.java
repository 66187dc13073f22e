package io.dlock.testing;

import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;

import static org.awaitility.Awaitility.await;

/**
 * A master, its replicas and three sentinels with a quorum of two, each in a separate
 * process. They are configured as in {@code docker-compose.yml}, which
 * {@code SentinelSetTests} verifies. The caller must close the set.
 */
public final class SentinelSet implements AutoCloseable {

	static final int REPLICAS = 2;

	static final int SENTINELS = 3;

	static final String SERVER_OPTIONS = "--appendonly yes --maxmemory-policy noeviction"
			+ " --min-replicas-to-write 1 --min-replicas-max-lag 2 --repl-diskless-sync-delay 0";

	private static final String MASTER_NAME = "mymaster";

	private final List<RedisServer> servers = new ArrayList<>();

	private final List<RedisServer> sentinels = new ArrayList<>();

	private SentinelSet() {
	}

	/**
	 * Starts a set, and waits until its replicas are in sync and a failover is possible.
	 */
	public static SentinelSet start() {
		return start(REPLICAS);
	}

	/** Starts a set that has the given number of replicas. */
	public static SentinelSet start(int replicas) {
		RedisServer.assumeInstalled();
		SentinelSet set = new SentinelSet();
		set.startServers(replicas);
		set.startSentinels();
		set.awaitFailoverPossible();
		return set;
	}

	/** Returns the name under which the sentinels monitor the master. */
	public String masterName() {
		return MASTER_NAME;
	}

	/** Returns the addresses of the sentinels as {@code host:port}. */
	public List<String> nodes() {
		return this.sentinels.stream().map(RedisServer::address).toList();
	}

	public List<RedisServer> sentinels() {
		return List.copyOf(this.sentinels);
	}

	/**
	 * Returns the server that most of the reachable sentinels report as the master.
	 * @return the master, alive or not
	 */
	public RedisServer currentMaster() {
		int port = this.sentinels.stream()
			.filter(RedisServer::isAlive)
			.map(SentinelSet::masterPort)
			.max((one, other) -> Long.compare(votes(one), votes(other)))
			.orElseThrow(() -> new IllegalStateException("No sentinel is running"));
		return this.servers.stream().filter((server) -> server.port() == port).findFirst().orElseThrow();
	}

	/** Returns the running servers other than the master. */
	public List<RedisServer> replicas() {
		RedisServer master = currentMaster();
		return this.servers.stream().filter((server) -> server != master && server.isAlive()).toList();
	}

	/** Changes a setting on the master and all replicas. */
	public void configure(String name, String value) {
		this.servers.forEach((server) -> server.cli("CONFIG", "SET", name, value));
	}

	/** Kills the master without waiting for the failover. */
	public RedisServer killMaster() {
		RedisServer master = currentMaster();
		master.kill();
		return master;
	}

	/**
	 * Performs a planned failover, and waits until all sentinels report the new master.
	 * The former master accepts writes until it is demoted (see
	 * {@link #delayDemotion()}).
	 */
	public RedisServer replaceMaster() {
		RedisServer former = currentMaster();
		RedisServer sentinel = this.sentinels.get(0);
		await("another master").ignoreException(IllegalStateException.class).until(() -> {
			if (masterPort(sentinel) == former.port()) {
				// Rejected while a failover is in progress. Retried because one can
				// abort.
				sentinel.cli("SENTINEL", "FAILOVER", MASTER_NAME);
			}
			return votes(former.port()) == 0;
		});
		return former;
	}

	/**
	 * Restores the default period of the hello messages. The sentinels then demote a
	 * former master after eight seconds, as in production, instead of one.
	 */
	public void delayDemotion() {
		this.sentinels.forEach((sentinel) -> sentinel.cli("SENTINEL", "DEBUG", "publish-period", "2000"));
	}

	@Override
	public void close() {
		this.sentinels.forEach(RedisServer::close);
		this.servers.forEach(RedisServer::close);
	}

	private void startServers(int replicas) {
		for (int i = 0; i <= replicas; i++) {
			List<String> arguments = new ArrayList<>(List.of(SERVER_OPTIONS.split(" ")));
			if (i > 0) {
				arguments.addAll(List.of("--replicaof", "127.0.0.1", Integer.toString(this.servers.get(0).port())));
			}
			this.servers.add(RedisServer.start(arguments.toArray(String[]::new)));
		}
	}

	static String sentinelConfiguration(int masterPort) {
		return """
				sentinel monitor mymaster 127.0.0.1 %d 2
				sentinel down-after-milliseconds mymaster 2000
				sentinel failover-timeout mymaster 3000
				sentinel parallel-syncs mymaster 1
				""".formatted(masterPort);
	}

	private void startSentinels() {
		for (int i = 0; i < SENTINELS; i++) {
			RedisServer sentinel = RedisServer.startSentinel(sentinelConfiguration(this.servers.get(0).port()));
			// By default sentinels need seconds to find the replicas and each other.
			sentinel.cli("SENTINEL", "DEBUG", "info-period", "200", "publish-period", "200");
			this.sentinels.add(sentinel);
		}
	}

	/**
	 * Waits until all replicas are in sync and every sentinel has discovered them.
	 */
	public void awaitFailoverPossible() {
		int replicas = this.servers.size() - 1;
		// A sentinel disconnects all clients of a server whose role it changes.
		await("replicas in sync").ignoreException(UncheckedIOException.class).until(this::areReplicasInSync);
		await("sentinels agree")
			.until(() -> this.sentinels.stream().allMatch((sentinel) -> isReady(sentinel, replicas)));
	}

	/** Looks up the master each time, because the sentinels may elect another one. */
	private boolean areReplicasInSync() {
		RedisServer master = currentMaster();
		return master.cli("INFO", "replication").split("state=online", -1).length == this.servers.size()
				&& this.servers.stream()
					.filter((server) -> server != master)
					.allMatch((replica) -> replica.cli("INFO", "replication").contains("master_link_status:up"));
	}

	private static boolean isReady(RedisServer sentinel, int replicas) {
		String watched = sentinel.cli("INFO", "sentinel");
		return watched.contains("status=ok,") && watched.contains(",slaves=" + replicas + ",")
				&& watched.contains(",sentinels=" + SENTINELS) && hasQuorum(sentinel) && seesReplicas(sentinel);
	}

	private static boolean hasQuorum(RedisServer sentinel) {
		try {
			return sentinel.cli("SENTINEL", "CKQUORUM", MASTER_NAME).startsWith("OK");
		}
		catch (IllegalStateException ex) {
			return false;
		}
	}

	private static boolean seesReplicas(RedisServer sentinel) {
		return !sentinel.cli("SENTINEL", "REPLICAS", MASTER_NAME).contains("master-link-status\nerr");
	}

	private long votes(int port) {
		return this.sentinels.stream().filter((sentinel) -> sentinel.isAlive() && masterPort(sentinel) == port).count();
	}

	private static int masterPort(RedisServer sentinel) {
		return Integer.parseInt(sentinel.cli("SENTINEL", "GET-MASTER-ADDR-BY-NAME", MASTER_NAME)
			.lines()
			.skip(1)
			.findFirst()
			.orElse(""));
	}

}
