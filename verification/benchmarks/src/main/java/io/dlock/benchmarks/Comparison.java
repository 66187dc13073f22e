package io.dlock.benchmarks;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiConsumer;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;

import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.util.Assert;

/**
 * Times dlock's interfaces on one store, beside other libraries and the bare round trips.
 * If the system property {@code baseline} contains the class path of another build of
 * dlock, that build is measured as well.
 */
public final class Comparison implements AutoCloseable {

	private static final int DELAY_MICROS = Integer.getInteger("delayMicros", 1000);

	private static final int ROUNDS = Integer.getInteger("rounds", 7);

	private static final int MAX_THREADS = 37;

	private static final int MAX_KEYS = 700;

	private static final int ACCOUNTS = 10_000;

	/** At MySQL's default level, a lock cannot follow the first statement. */
	private static final Map<String, Object> READ_COMMITTED = Map.of("spring.datasource.hikari.transaction-isolation",
			"TRANSACTION_READ_COMMITTED");

	private final Deployment store;

	private final DatabaseDeployment database;

	/** The application class of each build, by the suffix of its rows. */
	private final Map<String, Class<?>> builds = new LinkedHashMap<>();

	/** Closes the clients and applications of the current section. */
	private final Deque<Runnable> cleanup = new ArrayDeque<>();

	/** Starts at ten digits, so that all keys have the same length. */
	private final AtomicLong ids = new AtomicLong(1_000_000_000);

	private Comparison(Deployment store, DatabaseDeployment database) throws Exception {
		this.store = store;
		this.database = database;
		this.builds.put("", MeasuredApplication.class);
		String baseline = System.getProperty("baseline", "");
		if (!baseline.isEmpty()) {
			this.builds.put(" (baseline)",
					new BaselineClassLoader(baseline).loadClass(MeasuredApplication.class.getName()));
		}
		database.execute("CREATE TABLE account (id INT PRIMARY KEY, balance BIGINT NOT NULL)");
		database.execute(IntStream.range(0, ACCOUNTS)
			.mapToObj((id) -> "(" + id + ", 0)")
			.collect(Collectors.joining(", ", "INSERT INTO account VALUES ", "")));
	}

	/**
	 * Runs the comparison.
	 * @param args the store, the application's database, and the sections to run
	 */
	public static void main(String[] args) throws Exception {
		Assert.isTrue(args.length > 2, "Usage: redis|sentinel|cluster|jdbc postgres|mariadb|mysql "
				+ "interfaces|threads|handover|fencing|large|carts|jpa|entities|r2dbc...");
		try (DatabaseDeployment database = new DatabaseDeployment(args[1], DELAY_MICROS);
				Deployment redis = args[0].equals("jdbc") ? null : startRedis(args[0]);
				Comparison comparison = new Comparison((redis != null) ? redis : database, database)) {
			for (String section : List.of(args).subList(2, args.length)) {
				switch (section) {
					case "interfaces" -> comparison.compareInterfaces();
					case "threads" -> comparison.compareThreads();
					case "handover" -> comparison.compareHandovers();
					case "fencing" -> {
						comparison.compareFencing(false, Map.of(), 1);
						comparison.compareFencing(false, READ_COMMITTED, 1, 5, 60);
					}
					case "large" -> comparison.compareFencing(false, READ_COMMITTED, 900);
					case "carts" -> comparison.compareCarts();
					case "jpa" -> comparison.compareFencing(true, READ_COMMITTED, 1, 23, 170);
					case "entities" -> comparison.compareLoadedEntities(1, 50, ACCOUNTS);
					case "r2dbc" -> comparison.compareR2dbc();
					default -> throw new IllegalArgumentException("Unknown section '" + section + "'");
				}
				comparison.close();
			}
		}
	}

	private static Deployment startRedis(String kind) throws Exception {
		return switch (kind) {
			case "redis" -> new StandaloneDeployment(DELAY_MICROS);
			case "sentinel" -> new SentinelDeployment(DELAY_MICROS);
			case "cluster" -> new ClusterDeployment(DELAY_MICROS);
			default -> throw new IllegalArgumentException("Unknown store '" + kind + "'");
		};
	}

	/** One thread acquires and releases a new key, with and without a transaction. */
	private void compareInterfaces() throws Exception {
		Table plain = new Table("No transaction", 1, Duration.ofMillis(60));
		Table transactional = new Table("Transaction", 1, Duration.ofMillis(80));
		Map<String, Instance> instances = startBuilds(false, Map.of());
		IntConsumer transaction = instances.values().iterator().next().transaction();
		transactional.add("No lock", transaction::accept);
		connectPeers().forEach((name, peer) -> {
			plain.add(name, (thread) -> peer.run(newKey(), Comparison::noWork));
			transactional.add(name, (thread) -> peer.run(newKey(), () -> transaction.accept(thread)));
		});
		instances.forEach((build, instance) -> {
			instance.<String, Runnable>calls("interfaces").forEach((name, call) -> {
				plain.add(name + build, (thread) -> call.accept(newKey(), Comparison::noWork));
				transactional.add(name + build, (thread) -> call.accept(newKey(), instance.work(thread)));
			});
			instance.<String, Runnable>calls("reactiveInterfaces")
				.forEach(
						(name, call) -> plain.add(name + build, (thread) -> call.accept(newKey(), Comparison::noWork)));
		});
		if (this.store instanceof RedisDeployment) {
			Instance unfenced = start(MeasuredApplication.class, false, Map.of("dlock.fence.advisory-locks", false));
			BiConsumer<String, Runnable> call = unfenced.call("@WithLock");
			transactional.add("@WithLock, no fencing", (thread) -> call.accept(newKey(), unfenced.work(thread)));
		}
		run(plain);
		run(transactional);
	}

	/** Several threads use new keys, or compete for one key. */
	private void compareThreads() throws Exception {
		Map<String, Instance> instances = startBuilds(false, Map.of());
		Map<String, LockClient> peers = connectPeers();
		peers.remove(Deployment.BARE); // A WAIT would block the other threads' commands.
		for (int threads : List.of(MAX_THREADS, 7)) {
			boolean oneKey = threads < MAX_THREADS;
			Supplier<String> keys = oneKey ? () -> "orders" : this::newKey;
			Table table = new Table(threads + " threads, " + (oneKey ? "one key" : "new keys"), threads,
					Duration.ofMillis(oneKey ? 150 : 400));
			instances.forEach((build, instance) -> {
				BiConsumer<String, Runnable> call = instance.call("@WithLock");
				table.add("@WithLock" + build, (thread) -> call.accept(keys.get(), Comparison::noWork));
				table.add("@WithLock, transaction" + build, (thread) -> call.accept(keys.get(), instance.work(thread)));
			});
			peers.forEach((name, peer) -> {
				if (!oneKey || peer.canWait()) {
					table.add(name, (thread) -> peer.run(keys.get(), Comparison::noWork));
				}
			});
			// With two busy cores, the compiler needs about a minute.
			table.run(this.store, this.database, oneKey ? ROUNDS : 5 * ROUNDS, ROUNDS);
		}
	}

	/** Times a lock from the end of one instance's work to the start of another's. */
	private void compareHandovers() throws Exception {
		Table table = new Table("Handover", 1, Duration.ofMillis(250));
		ExecutorService executor = Executors.newSingleThreadExecutor();
		this.cleanup.push(executor::shutdownNow);
		Map<String, Instance> waiters = startBuilds(false, Map.of());
		startBuilds(false, Map.of()).forEach((build, holder) -> table.addSelfTimed("lock()" + build,
				handover(holder.call("lock()"), Objects.requireNonNull(waiters.get(build)).call("lock()"), executor)));
		Map<String, LockClient> waitingPeers = connectPeers();
		connectPeers().forEach((name, holder) -> {
			if (holder.canWait()) {
				table.addSelfTimed(name,
						handover(holder::run, Objects.requireNonNull(waitingPeers.get(name))::run, executor));
			}
		});
		run(table);
	}

	private Table.SelfTimedCall handover(BiConsumer<String, Runnable> holder, BiConsumer<String, Runnable> waiter,
			ExecutorService executor) {
		String key = newKey();
		return (thread) -> {
			AtomicLong releasedAt = new AtomicLong();
			AtomicLong acquiredAt = new AtomicLong();
			FutureTask<?> waiting = new FutureTask<>(() -> waiter.accept(key, () -> acquiredAt.set(System.nanoTime())),
					true);
			holder.accept(key, () -> {
				executor.execute(waiting);
				// A fixed time would always end in the same phase of a waiter's polls.
				long end = System.nanoTime() + ThreadLocalRandom.current().nextLong(15_000_000, 45_000_000);
				while (System.nanoTime() - end < 0) {
					LockSupport.parkNanos(end - System.nanoTime());
				}
				releasedAt.set(System.nanoTime());
			});
			waiting.get();
			return acquiredAt.get() - releasedAt.get();
		};
	}

	/**
	 * One transaction runs under several keys, with each kind of fencing. It updates one
	 * row with JDBC, and an entity for each key with JPA.
	 */
	private void compareFencing(boolean jpa, Map<String, Object> settings, int... sizes) throws Exception {
		Map<String, Instance> instances = new LinkedHashMap<>();
		startBuilds(jpa, settings).forEach((build, instance) -> instances.put(", default" + build, instance));
		if (this.store instanceof RedisDeployment) {
			Map<String, Object> withTable = new HashMap<>(settings);
			withTable.put("dlock.fence.table", "dlock_fence");
			startBuilds(jpa, withTable).forEach((build, instance) -> instances.put(", fence table" + build, instance));
		}
		Map<String, LockClient> peers = jpa ? Map.of() : connectPeers();
		IntConsumer transaction = instances.values().iterator().next().transaction();
		for (int size : sizes) {
			Table table = new Table((jpa ? "JPA" : "JDBC") + " transaction"
					+ (settings.isEmpty() ? "" : ", READ_COMMITTED") + ", keys: " + size, 1, Duration.ofMillis(150));
			instances.forEach((variant, instance) -> {
				IntConsumer work = (index) -> {
					if (jpa || index == 0) {
						instance.transaction().accept(index);
					}
				};
				Map<String, BiConsumer<List<String>, IntConsumer>> calls = instance.calls("groupInterfaces");
				calls.forEach((name, call) -> {
					// A loop would take seconds, and shows nothing that 60 keys do not.
					if (size < 200 || !name.startsWith("run()")) {
						table.add(name + variant,
								(_) -> call.accept(Stream.generate(this::newKey).limit(size).toList(), work));
					}
				});
			});
			peers.forEach((name, peer) -> table.add(name + ", a loop before the transaction", (_) -> {
				List<String> keys = Stream.generate(this::newKey).limit(size).toList();
				keys.forEach(peer::lock);
				transaction.accept(0);
				keys.forEach(peer::unlock);
			}));
			table.run(this.store, this.database, (size > 100) ? 1 : ROUNDS, (size > 100) ? 3 : ROUNDS);
		}
	}

	/**
	 * One thread locks several free keys. Then twelve threads of two instances each lock
	 * four keys for 3 ms: either a choice of 40, or three new ones and one that all
	 * share.
	 */
	private void compareCarts() throws Exception {
		List<Map<String, BiConsumer<List<String>, Runnable>>> instances = List.of(connectCarts(), connectCarts());
		for (int size : List.of(2, 7, 23, MAX_KEYS)) {
			Table table = new Table("Free keys: " + size, 1, Duration.ofMillis(100));
			instances.getFirst()
				.forEach((name, call) -> table.add(name,
						(_) -> call.accept(Stream.generate(this::newKey).limit(size).toList(), Comparison::noWork)));
			table.run(this.store, this.database, (size > 100) ? 1 : ROUNDS, (size > 100) ? 3 : ROUNDS);
		}
		Map<String, Supplier<List<String>>> carts = new LinkedHashMap<>();
		carts.put("4 of 40 keys",
				() -> ThreadLocalRandom.current()
					.ints(10, 50)
					.distinct()
					.limit(4)
					.sorted()
					.mapToObj((id) -> "p" + id)
					.toList());
		carts.put("Hot key first", () -> List.of("a", newKey(), newKey(), newKey()));
		carts.put("Hot key in the middle", () -> List.of(newKey(), newKey(), "p", "q" + newKey()));
		carts.put("Hot key last", () -> List.of(newKey(), newKey(), newKey(), "z"));
		for (Map.Entry<String, Supplier<List<String>>> cart : carts.entrySet()) {
			Table table = new Table(cart.getKey(), 12, Duration.ofMillis(300));
			for (String name : instances.getFirst().keySet()) {
				if (!name.startsWith("@WithLock")) {
					table.add(name, (thread) -> Objects.requireNonNull(instances.get(thread % 2).get(name))
						.accept(cart.getValue().get(), () -> LockSupport.parkNanos(3_000_000)));
				}
			}
			table.run(this.store, this.database, 2, ROUNDS);
		}
	}

	private Map<String, BiConsumer<List<String>, Runnable>> connectCarts() {
		Map<String, BiConsumer<List<String>, Runnable>> calls = new LinkedHashMap<>();
		startBuilds(false, Map.of()).forEach(
				(build, instance) -> instance.<List<String>, Runnable>calls("cartInterfaces").forEach((name, call) -> {
					// A baseline may not accept a collection in a key.
					if (build.isEmpty() || !name.startsWith("@WithLock")) {
						calls.put(name + build, call);
					}
				}));
		if (this.store instanceof RedisDeployment redis) {
			RedissonClient client = redis.startRedisson();
			this.cleanup.push(client::shutdown);
			calls.put("Redisson's MultiLock", (keys, work) -> {
				RLock all = client.getMultiLock(keys.stream().map(client::getLock).toArray(RLock[]::new));
				all.lock();
				try {
					work.run();
				}
				finally {
					all.unlock();
				}
			});
		}
		return calls;
	}

	/** A JPA transaction loads several entities, and updates one of them under a lock. */
	private void compareLoadedEntities(int... sizes) throws Exception {
		Map<String, Instance> instances = startBuilds(true, READ_COMMITTED);
		Map<String, Object> unchecked = new HashMap<>(READ_COMMITTED);
		unchecked.put("dlock.jpa.check-entities", false);
		instances.put(", no check", start(MeasuredApplication.class, true, unchecked));
		for (int size : sizes) {
			Table table = new Table("JPA transaction, entities: " + size, 1, Duration.ofMillis(150));
			instances.forEach((variant, instance) -> instance.<String, Integer>calls("entityInterfaces")
				.forEach((name, call) -> table.add(name + variant, (thread) -> call.accept(newKey(), size))));
			run(table);
		}
	}

	/** One thread runs an R2DBC transaction, under a new key each time. */
	private void compareR2dbc() throws Exception {
		Table table = new Table("R2DBC transaction", 1, Duration.ofMillis(150));
		R2dbcApplication.Service fenced = startR2dbc(Map.of());
		R2dbcApplication.Service unfenced = startR2dbc(Map.of("dlock.fence.advisory-locks", false));
		table.add("No lock", (thread) -> fenced.withoutLock(thread).block());
		table.add("@WithLock", (thread) -> fenced.withLock(newKey(), thread).block());
		table.add("@WithLock without fencing", (thread) -> unfenced.withLock(newKey(), thread).block());
		run(table);
	}

	private R2dbcApplication.Service startR2dbc(Map<String, Object> settings) {
		return startContext(R2dbcApplication.class, false, settings).getBean(R2dbcApplication.Service.class);
	}

	private void run(Table table) throws Exception {
		table.run(this.store, this.database, ROUNDS, ROUNDS);
	}

	private static void noWork() {
	}

	private String newKey() {
		return "order:" + this.ids.getAndIncrement();
	}

	private Map<String, Instance> startBuilds(boolean jpa, Map<String, Object> settings) {
		Map<String, Instance> instances = new LinkedHashMap<>();
		this.builds.forEach((build, source) -> instances.put(build, start(source, jpa, settings)));
		return instances;
	}

	private Instance start(Class<?> source, boolean jpa, Map<String, Object> settings) {
		ConfigurableApplicationContext context = startContext(source, jpa, settings);
		return new Instance(context, context.getBean("transaction", IntConsumer.class));
	}

	private ConfigurableApplicationContext startContext(Class<?> source, boolean jpa, Map<String, Object> settings) {
		ConfigurableApplicationContext context = new ApplicationBuilder(source).with(this.database.properties())
			.with(this.store.properties())
			.with(Map.of("benchmark.name", this.ids.getAndIncrement()))
			.with(settings)
			.withJpa(jpa)
			.start();
		this.cleanup.push(context::close);
		return context;
	}

	private Map<String, LockClient> connectPeers() {
		Map<String, LockClient> peers = new LinkedHashMap<>();
		this.store.peers().forEach((name, connector) -> peers.put(name, connector.get()));
		peers.values().forEach((peer) -> this.cleanup.push(peer::close));
		return peers;
	}

	@Override
	public void close() {
		while (!this.cleanup.isEmpty()) {
			this.cleanup.pop().run();
		}
	}

	/** A running {@link MeasuredApplication}. */
	private record Instance(ConfigurableApplicationContext context, IntConsumer transaction) {

		@SuppressWarnings("unchecked")
		<K, W> Map<String, BiConsumer<K, W>> calls(String bean) {
			return this.context.getBean(bean, Map.class);
		}

		BiConsumer<String, Runnable> call(String name) {
			return Objects.requireNonNull(this.<String, Runnable>calls("interfaces").get(name));
		}

		Runnable work(int thread) {
			return () -> this.transaction.accept(thread);
		}

	}

}
