package io.dlock.internal.core;

import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.ExecutorService;
import java.util.function.Consumer;
import java.util.function.Supplier;

import io.dlock.Leadership;
import io.dlock.event.LockEvent;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.StoredText;
import org.jspecify.annotations.Nullable;

/**
 * Runs the lifecycle of a registry, which can be started repeatedly. Each start opens a
 * {@link RegistrySession} with a new instance ID, and continues the leader elections in
 * it. {@link DefaultLockRegistry} documents the methods. This class is thread-safe.
 */
final class SessionLifecycle {

	private final LockStore store;

	private final RegistrySettings settings;

	private final ThreadLeases threadLeases;

	private final TransactionBridge transactions;

	private final List<Consumer<LockEvent>> listeners;

	private final Supplier<Timer> timerFactory;

	private final Supplier<ExecutorService> eventExecutorFactory;

	/** Makes instance IDs unique. The engine has no other source of randomness. */
	private final Random random;

	private final SharedElectionKeyLogger sharedKeyLogger = new SharedElectionKeyLogger();

	private final ConcurrentMap<String, DefaultLeadership> leaderships = new ConcurrentHashMap<>();

	/** By key. A term can outlast both its leadership and its session. */
	private final ConcurrentMap<String, Term> unfinishedTerms = new ConcurrentHashMap<>();

	private final Set<Runnable> dataLossListeners = ConcurrentHashMap.newKeySet();

	private volatile String instanceId;

	private volatile @Nullable RegistrySession session;

	/** The same as {@link #session} once leader elections have begun, otherwise null. */
	private volatile @Nullable RegistrySession electionSession;

	private volatile Runnable onDemandStarter = () -> {
	};

	SessionLifecycle(LockStore store, RegistrySettings settings, ThreadLeases threadLeases,
			TransactionBridge transactions, List<Consumer<LockEvent>> listeners, Supplier<Timer> timerFactory,
			Supplier<ExecutorService> eventExecutorFactory, Random random) {
		this.store = store;
		this.settings = settings;
		this.threadLeases = threadLeases;
		this.transactions = transactions;
		this.listeners = List.copyOf(listeners);
		this.timerFactory = timerFactory;
		this.eventExecutorFactory = eventExecutorFactory;
		this.random = random;
		this.instanceId = newInstanceId();
	}

	@Nullable RegistrySession current() {
		return this.session;
	}

	Collection<DefaultLeadership> leaderships() {
		return this.leaderships.values();
	}

	void setOnDemandStarter(Runnable onDemandStarter) {
		this.onDemandStarter = onDemandStarter;
	}

	synchronized void start(InternalRegistry registry) {
		if (this.electionSession != null) {
			return;
		}
		RegistrySession started = open(registry);
		started.locks().recordStartupLeases();
		this.electionSession = started;
		this.leaderships.values().forEach((leadership) -> leadership.start(started.locks()));
	}

	synchronized RegistrySession open(InternalRegistry registry) {
		RegistrySession current = this.session;
		if (current != null) {
			return current;
		}
		this.instanceId = newInstanceId();
		this.transactions.forgetAll();
		Timer timer = this.timerFactory.get();
		EventPublisher events = new EventPublisher(registry, this.listeners, this.eventExecutorFactory.get(), timer);
		RegistrySession opened = new RegistrySession(new StoreClient(this.store, instanceId()), this.settings, timer,
				events, this.threadLeases, this.sharedKeyLogger, this.dataLossListeners);
		try {
			this.store.start(instanceId(), opened);
		}
		catch (RuntimeException | Error ex) {
			timer.close();
			throw ex;
		}
		this.session = opened;
		return opened;
	}

	/** Creates a unique ID without whitespace, which separates fields in the store. */
	private String newInstanceId() {
		String name = this.settings.instanceId().replaceAll("[\\s\\p{C}\\p{Z}]+", "-");
		return StoredText.sanitize(name) + "-" + Long.toString(this.random.nextLong() >>> 1, 36);
	}

	void drain() {
		RegistrySession current = this.session;
		if (current != null) {
			current.locks().drain();
			current.initialConnect().releaseWaiters();
		}
		this.leaderships.values().forEach(DefaultLeadership::withdraw);
	}

	synchronized void stopLeaders() {
		drain();
		this.unfinishedTerms.values().forEach(Term::endButKeepLock);
	}

	synchronized void finishTerms(Duration gracePeriod) {
		RegistrySession current = this.session;
		if (current != null) {
			beginShutdown(current, gracePeriod, Duration.ZERO).finishTerms();
		}
	}

	synchronized void finishWork(Duration gracePeriod, Duration timeout) {
		RegistrySession current = this.session;
		if (current != null) {
			beginShutdown(current, gracePeriod, timeout).finishWork();
		}
	}

	synchronized void stop(Duration gracePeriod, Duration timeout) {
		RegistrySession current = this.session;
		if (current != null) {
			GracefulShutdown shutdown = beginShutdown(current, gracePeriod, timeout);
			try {
				shutdown.stop(current::close);
			}
			finally {
				this.electionSession = null;
				this.session = null;
			}
		}
	}

	/** Resigns all leaderships, and starts the grace period. */
	private GracefulShutdown beginShutdown(RegistrySession current, Duration gracePeriod, Duration timeout) {
		drain();
		this.unfinishedTerms.values().forEach(Term::end);
		return current.beginShutdown(this.unfinishedTerms.values(), gracePeriod, timeout);
	}

	String instanceId() {
		return this.instanceId;
	}

	Leadership joinElection(String key) {
		LeaseDefinition definition = LeaseDefinition.forElection(key, this.settings.ttl());
		DefaultLeadership leadership = this.leaderships.computeIfAbsent(key,
				(absent) -> new DefaultLeadership(definition, this.unfinishedTerms,
						(closed) -> this.leaderships.remove(key, closed)));
		RegistrySession current = this.electionSession;
		if (current != null) { // Otherwise start() joins the election.
			leadership.start(current.locks());
		}
		return leadership;
	}

	Runnable addDataLossListener(Runnable listener) {
		this.dataLossListeners.add(listener);
		return () -> this.dataLossListeners.remove(listener);
	}

	ActiveLocks locks(String key) {
		return require(key).locks();
	}

	/** Returns the session, or throws an exception that names the given key. */
	RegistrySession require(String key) {
		RegistrySession current = this.session;
		if (current == null) {
			this.onDemandStarter.run();
			current = this.session;
		}
		if (current == null) {
			throw Waiter.closedException(key);
		}
		return current;
	}

}
