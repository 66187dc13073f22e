package io.dlock.testing.application;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LeaseDescription;
import io.dlock.LockOptions;
import io.dlock.LockRegistry;
import io.dlock.event.EventRecorder;
import io.dlock.history.HistoryEntry;
import io.dlock.history.RecordingListener;
import io.dlock.history.RecordingStore;
import io.dlock.history.SeededBug;
import io.dlock.internal.store.LockStore;
import org.awaitility.Awaitility;

import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.Banner;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Configuration;

/**
 * A Spring Boot application with dlock that records the store's confirmations, the
 * published events and the validity of its leases in a journal.
 */
public final class TestApplication implements AutoCloseable {

	/**
	 * A property that disables the sampling of valid leases, which is too expensive for
	 * an application that holds many locks.
	 */
	public static final String WITHOUT_SAMPLING = "sample-leases=false";

	private static final int OBSERVATION_INTERVAL_MILLIS = 2;

	private final String name;

	private final Consumer<HistoryEntry> journal;

	private final ConfigurableApplicationContext context;

	private final LockRegistry locks;

	private final EventRecorder events;

	private final Map<String, Lease> held = new ConcurrentHashMap<>();

	private final ScheduledExecutorService observer = Executors.newSingleThreadScheduledExecutor((work) -> {
		Thread thread = new Thread(work, "observer");
		thread.setDaemon(true);
		return thread;
	});

	private final Future<?> observation;

	/** Has a permit if dlock has published an event since the last observation. */
	private final Semaphore published = new Semaphore(0);

	/**
	 * Starts an application.
	 * @param name its name in the journal, and the prefix of its instance ID
	 * @param properties settings, as {@code name=value}
	 * @param events receives all events if it is one of the beans
	 * @param beans objects of the test that the application can inject
	 * @param configurations additional configuration classes
	 */
	TestApplication(String name, Consumer<HistoryEntry> journal, List<String> properties, EventRecorder events,
			List<?> beans, Class<?>... configurations) {
		this.name = name;
		this.journal = journal;
		this.events = events;
		this.context = builder(Application.class).sources(configurations)
			.initializers(this::addRecorders,
					(context) -> beans
						.forEach((bean) -> context.getBeanFactory().registerSingleton(bean.getClass().getName(), bean)))
			.run(properties.stream().map((property) -> "--" + property).toArray(String[]::new));
		this.locks = bean(LockRegistry.class);
		this.observation = properties.contains(WITHOUT_SAMPLING) ? new CompletableFuture<>() : this.observer
			.scheduleWithFixedDelay(this::observeLeases, 0, OBSERVATION_INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
	}

	/** Prepares an application without a web server, a banner and a shutdown hook. */
	public static SpringApplicationBuilder builder(Class<?>... sources) {
		return new SpringApplicationBuilder(sources).web(WebApplicationType.NONE)
			.bannerMode(Banner.Mode.OFF)
			.logStartupInfo(false)
			.registerShutdownHook(false);
	}

	private void addRecorders(ConfigurableApplicationContext context) {
		SeededBug bug = context.getEnvironment().getProperty("bug", SeededBug.class);
		context.getBeanFactory().registerSingleton("node", this);
		context.addApplicationListener(new RecordingListener(this.name, System::nanoTime,
				this.journal.andThen((entry) -> this.published.release())));
		context.getBeanFactory().addBeanPostProcessor(new BeanPostProcessor() {

			@Override
			public Object postProcessAfterInitialization(Object bean, String beanName) {
				return (bean instanceof LockStore store)
						? new RecordingStore((bug != null) ? bug.applyTo(store) : store, TestApplication.this.name,
								System::nanoTime, TestApplication.this.journal)
						: bean;
			}

		});
	}

	/**
	 * Records the valid leases. A lease is listed before the time is read and again
	 * afterwards, so each recorded lease was certainly valid at that time.
	 */
	private void observeLeases() {
		this.published.drainPermits();
		Set<String> held = locks().leases().stream().map(TestApplication::identify).collect(Collectors.toSet());
		long now = System.nanoTime();
		for (LeaseDescription lease : locks().leases()) {
			if (held.contains(identify(lease))) {
				this.journal.accept(new HistoryEntry.StillValid(this.name, lease.key(), lease.fencingToken(), now));
			}
		}
		if (held.isEmpty()) {
			awaitEvent();
		}
	}

	private static String identify(LeaseDescription lease) {
		return lease.key() + " " + lease.fencingToken();
	}

	/** Continuous polling would cost 3% of a CPU for each idle application. */
	private void awaitEvent() {
		try {
			// The wait is bounded, because a test may block the listeners.
			this.published.tryAcquire(50, TimeUnit.MILLISECONDS);
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt(); // The application is closed.
		}
	}

	public String name() {
		return this.name;
	}

	public Consumer<HistoryEntry> journal() {
		return this.journal;
	}

	public EventRecorder events() {
		return this.events;
	}

	public ConfigurableApplicationContext context() {
		return this.context;
	}

	public <T> T bean(Class<T> type) {
		return this.context.getBean(type);
	}

	public LockRegistry locks() {
		return this.locks;
	}

	public DistributedLock lock(String key) {
		return locks().obtain(key);
	}

	public DistributedLock lock(String key, Duration ttl) {
		return locks().obtain(key, LockOptions.defaults().withTtl(ttl));
	}

	/** Waits until the application can acquire a lock. */
	public TestApplication awaitConnected() {
		Awaitility.await(this + " is connected").ignoreExceptions().until(() -> {
			lock("warm-up").acquire().close();
			return true;
		});
		return this;
	}

	/** Requests a lock asynchronously. */
	public CompletableFuture<Lease> request(String key) {
		return lock(key).acquireAsync();
	}

	/** Acquires a lock and keeps its lease for {@link #held}. */
	public long hold(String key) throws InterruptedException {
		Lease lease = lock(key).acquire();
		this.held.put(key, lease);
		return lease.fencingToken();
	}

	/** Returns the lease that {@link #hold} has acquired, valid or not. */
	public Lease held(String key) {
		return this.held.get(key);
	}

	@Override
	public void close() {
		if (!this.observer.isShutdown()) {
			boolean failed = this.observation.isDone();
			this.observer.shutdownNow();
			this.context.close();
			if (failed) {
				throw new AssertionError(this + " could not check its leases: " + this.observation);
			}
		}
	}

	@Override
	public String toString() {
		return "node " + this.name;
	}

	/**
	 * Imports the auto-configurations that its file in {@code META-INF/spring} names,
	 * because the core cannot depend on them.
	 */
	@Configuration(proxyBeanMethods = false)
	@ImportAutoConfiguration
	public static class Application {

	}

}
