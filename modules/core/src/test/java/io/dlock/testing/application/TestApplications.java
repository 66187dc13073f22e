package io.dlock.testing.application;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import java.util.stream.Stream;

import io.dlock.Lease;
import io.dlock.event.EventRecorder;
import io.dlock.history.Checker;
import io.dlock.history.History;
import io.dlock.history.HistoryEntry;
import io.dlock.history.HistoryEntry.EventType;
import io.dlock.history.Limits;
import io.dlock.history.Violation;
import io.dlock.testing.CommandRecorder;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.Host;
import io.dlock.testing.RedisCluster;
import io.dlock.testing.RedisServer;
import io.dlock.testing.SentinelSet;
import io.dlock.testing.TcpProxy;
import io.dlock.testing.Timing;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionTimeoutException;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * A JUnit extension that manages the servers and applications of one test. After the
 * test, it closes them and verifies their journal with the {@link Checker}. One TTL
 * later, Redis must contain nothing but fencing tokens and job state.
 */
public final class TestApplications implements AfterEachCallback {

	/** Extra time for a busy machine. */
	private static final Duration SLACK = Duration.ofSeconds(5);

	private final Queue<HistoryEntry> journal = new ConcurrentLinkedQueue<>();

	private final Deque<AutoCloseable> nodes = new ArrayDeque<>();

	private final List<Object> shared = new ArrayList<>();

	private final Deque<AutoCloseable> closeables = new ArrayDeque<>();

	/** The servers that must be empty after the test. */
	private final List<Supplier<List<RedisServer>>> masters = new ArrayList<>();

	private final Duration ttl;

	private final Duration commandTimeout;

	private Limits limits;

	private boolean finished;

	private @Nullable DatabaseServer database;

	/** Creates an extension whose nodes neither lose a lock nor time out under load. */
	public TestApplications() {
		this(Duration.ofSeconds(30), Duration.ofSeconds(10));
	}

	/** Creates an extension for tests that depend on the TTL or the command timeout. */
	public TestApplications(Duration ttl, Duration commandTimeout) {
		this.ttl = ttl;
		this.commandTimeout = commandTimeout;
		this.limits = Limits.strict(ttl, SLACK);
	}

	public Duration ttl() {
		return this.ttl;
	}

	/** Returns how long the holder of a lost lock may take to notice it. */
	public Duration lossDelay() {
		return this.ttl.dividedBy(3).plus(this.commandTimeout).plus(SLACK);
	}

	/**
	 * Allows two valid leases for up to a TTL, because the test makes Redis lose writes.
	 */
	public void redisLosesWrites() {
		setLimits(Limits.losingWrites(this.ttl, SLACK));
	}

	/** Sets the limits for the check of the journal, instead of {@link Limits#strict}. */
	public void setLimits(Limits limits) {
		this.limits = limits;
	}

	public Limits limits() {
		return this.limits;
	}

	public void write(HistoryEntry entry) {
		this.journal.add(entry);
	}

	public History history() {
		return new History(this.journal);
	}

	/** Registers a resource to be closed after the test. */
	public <T extends AutoCloseable> T closeAfterTest(T closeable) {
		this.closeables.push(closeable);
		return closeable;
	}

	/** Registers an object as a bean in every application in this process. */
	public <T> T registerBean(T bean) {
		this.shared.add(bean);
		return bean;
	}

	/**
	 * Starts Redis. With {@code -Ddatabase}, starts that database instead, and returns a
	 * placeholder that skips the test if it is used.
	 */
	public RedisServer redis(String... arguments) {
		if (DatabaseServer.isSelected()) {
			this.database = closeAfterTest(DatabaseServer.start());
			return DatabaseServer.NO_REDIS;
		}
		RedisServer server = closeAfterTest(RedisServer.start(arguments));
		this.masters.add(() -> List.of(server));
		return server;
	}

	public SentinelSet sentinels() {
		return use(SentinelSet.start());
	}

	public SentinelSet use(SentinelSet set) {
		this.masters.add(() -> List.of(set.currentMaster()));
		return closeAfterTest(set);
	}

	public RedisCluster use(RedisCluster redis) {
		this.masters.add(redis::masters);
		return closeAfterTest(redis);
	}

	public TcpProxy proxy(RedisServer server) {
		return closeAfterTest(TcpProxy.to(server));
	}

	public CommandRecorder record(RedisServer server) {
		return closeAfterTest(server.record());
	}

	/**
	 * Starts an application in this process.
	 * @param properties additional properties, as {@code name=value}
	 */
	public TestApplication start(String name, RedisServer server, String... properties) {
		return start(name, storeProperties(server, properties));
	}

	public TestApplication start(String name, RedisServer server, Class<?> configuration) {
		return start(name, storeProperties(server), configuration);
	}

	public TestApplication start(String name, TcpProxy proxy) {
		return start(name, storeProperties(proxy.port()));
	}

	public TestApplication start(String name, SentinelSet sentinels, String... properties) {
		List<String> address = storeProperties(sentinels.masterName(), sentinels.nodes().toArray(String[]::new));
		return start(name, Stream.concat(address.stream(), Stream.of(properties)).toList());
	}

	/**
	 * Starts an application in this process.
	 * @param properties all properties except the instance ID, TTL and command timeout
	 * @param configurations additional configuration classes
	 */
	public TestApplication start(String name, List<String> properties, Class<?>... configurations) {
		return launch(name, settings(name, properties).toList(), configurations);
	}

	/** Starts an application in this process with only the given properties. */
	public TestApplication run(String... properties) {
		return launch("application " + this.nodes.size(), List.of(properties));
	}

	public TestApplication run(Class<?> configuration, String... properties) {
		return launch("application " + this.nodes.size(), List.of(properties), configuration);
	}

	private TestApplication launch(String name, List<String> properties, Class<?>... configurations) {
		EventRecorder events = new EventRecorder();
		List<Object> beans = new ArrayList<>(this.shared);
		beans.add(events);
		TestApplication node = new TestApplication(name, this.journal::add, properties, events, beans, configurations);
		this.nodes.push(node);
		return node;
	}

	/** Starts an application in a separate JVM without waiting for it. */
	public TestApplicationProcess process(String name, RedisServer server, String... options) {
		return process(name, List.of(options), storeProperties(server));
	}

	/**
	 * Starts an application in a separate JVM without waiting for it.
	 * @param properties all properties except the instance ID, TTL and command timeout
	 * @param configurations additional configuration classes
	 */
	public TestApplicationProcess process(String name, List<String> options, List<String> properties,
			Class<?>... configurations) {
		return process(Host.LOCAL, name, options, properties, configurations);
	}

	/** Starts an application on the given host without waiting for it. */
	public TestApplicationProcess process(Host host, String name, List<String> options, List<String> properties,
			Class<?>... configurations) {
		TestApplicationProcess process = new TestApplicationProcess(host, name, this.journal::add, options,
				Stream.concat(settings(name, properties), Stream.of(configurations).map(Class::getName)).toList());
		this.nodes.push(process);
		return process;
	}

	/** Returns the properties that select the lock store. */
	public List<String> storeProperties(RedisServer server, String... more) {
		return (this.database != null) ? Stream.concat(this.database.properties().stream(), Stream.of(more)).toList()
				: storeProperties(server.port(), more);
	}

	public static List<String> storeProperties(int port, String... more) {
		return Stream.concat(Stream.of("dlock.host=127.0.0.1", "dlock.port=" + port), Stream.of(more)).toList();
	}

	public static List<String> storeProperties(String master, String... sentinels) {
		return List.of("dlock.sentinel.master=" + master, "dlock.sentinel.nodes=" + String.join(",", sentinels));
	}

	public static List<String> storeProperties(RedisCluster redis, String... more) {
		return Stream.concat(Stream.of("dlock.cluster.nodes=" + String.join(",", redis.nodes())), Stream.of(more))
			.toList();
	}

	private Stream<String> settings(String name, List<String> properties) {
		// Spring would join two values of one property with a comma.
		Stream<String> defaults = Stream
			.of("dlock.instance-id=" + name, "dlock.ttl=" + this.ttl.toMillis() + "ms",
					"dlock.command-timeout=" + this.commandTimeout.toMillis() + "ms")
			.filter((setting) -> properties.stream()
				.noneMatch((given) -> given.startsWith(setting.split("=", 2)[0] + "=")));
		return Stream.concat(defaults, properties.stream());
	}

	/** Returns the journal entries of the given type from all nodes. */
	public <E extends HistoryEntry> List<E> entries(Class<E> type) {
		return this.journal.stream().filter(type::isInstance).map(type::cast).toList();
	}

	/** Returns the events of a kind that all nodes have published for a key. */
	public List<HistoryEntry.Event> events(EventType type, String key) {
		return entries(HistoryEntry.Event.class).stream()
			.filter((event) -> event.type() == type && event.key().equals(key))
			.toList();
	}

	/** Returns the events of a kind that one node has published for a key. */
	public List<HistoryEntry.Event> events(String node, EventType type, String key) {
		return events(type, key).stream().filter((event) -> event.node().equals(node)).toList();
	}

	/** Returns the first event of a kind that a node publishes for a key. */
	public HistoryEntry.Event awaitEvent(String node, EventType type, String key) {
		try {
			return Awaitility.await(node + " publishes " + type + " " + key)
				.until(() -> events(node, type, key), (all) -> !all.isEmpty())
				.get(0);
		}
		catch (ConditionTimeoutException ex) {
			throw new AssertionError(ex.getMessage() + "\nInstead: " + this.journal, ex);
		}
	}

	/** Waits for the next successful renewal of a lease. */
	public static void awaitRenewal(Lease lease) {
		AtomicReference<Duration> last = new AtomicReference<>(lease.remaining());
		Awaitility.await(lease + " is renewed").until(() -> {
			Duration remaining = lease.remaining();
			return remaining.compareTo(last.getAndSet(remaining)) > 0;
		});
	}

	/**
	 * Returns the keys in Redis, except fencing tokens and job state, which outlive a
	 * lock.
	 */
	public static List<String> leftovers(RedisServer server) {
		return server.cli("KEYS", "dlock:*").lines().filter((key) -> !key.matches("(?s).*:(fence|job)")).toList();
	}

	private List<String> leftovers() {
		return this.masters.stream()
			.flatMap((redis) -> redis.get().stream())
			.flatMap((master) -> leftovers(master).stream())
			.toList();
	}

	/** Closes all nodes and checks their journal. A test may call this early. */
	public List<Violation> finish() throws Exception {
		this.finished = true;
		for (AutoCloseable node : this.nodes) {
			node.close();
		}
		long from = System.nanoTime();
		while (!leftovers().isEmpty() && System.nanoTime() - from < this.ttl.plus(SLACK).toNanos()) {
			Timing.sleep(Duration.ofMillis(20));
		}
		leftovers().forEach((key) -> write(new HistoryEntry.Leftover(key, System.nanoTime())));
		return Checker.check(history(), this.limits);
	}

	@Override
	public void afterEach(ExtensionContext context) throws Exception {
		try {
			List<Violation> violations = this.finished ? List.of() : finish();
			if (context.getExecutionException().isEmpty()) {
				assertThat(violations).isEmpty();
			}
		}
		finally {
			for (AutoCloseable closeable : this.closeables) {
				closeable.close();
			}
		}
	}

}
