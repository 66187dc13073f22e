package io.dlock.internal.aop;

import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;

import io.dlock.event.LockEvent;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.core.InternalRegistry;
import io.dlock.internal.core.RegistrySettings;
import io.dlock.internal.reactive.ReactorAdvice;
import io.dlock.internal.testsupport.InMemoryLocks;
import io.micrometer.observation.ObservationRegistry;

import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.env.MapPropertySource;

/**
 * A minimal application context whose annotated methods use {@link InMemoryLocks}.
 * Subclasses add further annotations.
 */
public class AopTestContext {

	public static final Duration TIMEOUT = Duration.ofSeconds(20);

	protected final ObservationRegistry observations = ObservationRegistry.create();

	public final InMemoryLocks locks;

	/** Stands in for the lookup of the {@link ObservationRegistry} bean. */
	public volatile Supplier<ObservationRegistry> observationLookup = () -> this.observations;

	/** How long {@link #stop()} lets methods finish before it interrupts them. */
	public volatile Duration gracePeriod = Duration.ZERO;

	private final Duration stopTimeout;

	public final AnnotationConfigApplicationContext beans = new AnnotationConfigApplicationContext();

	private final List<String> log = new CopyOnWriteArrayList<>();

	private volatile boolean registryUsed;

	public AopTestContext() {
		this(TIMEOUT);
	}

	/** Creates a context that waits at most this long for interrupted methods to end. */
	public AopTestContext(Duration stopTimeout) {
		this(stopTimeout, Duration.ofSeconds(10));
	}

	public AopTestContext(Duration stopTimeout, Duration ttl) {
		this.stopTimeout = stopTimeout;
		this.locks = new InMemoryLocks(new RegistrySettings("test", ttl, Duration.ofSeconds(2)), List.of(this::record));
		this.locks.registry().start();
		this.beans.registerBean(AopTestContext.class, () -> this);
		this.beans.registerBean(LockAttributeSource.class, this::createAttributeSource);
		this.beans.registerBean(LockAnnotationBeanPostProcessor.class, () -> {
			LockAttributeSource source = this.beans.getBean(LockAttributeSource.class);
			return new LockAnnotationBeanPostProcessor(source, this::registry, () -> this.observationLookup.get(),
					ReactorAdvice::new, createInterceptors(source));
		});
		this.beans.registerBean(PreLockCheckPostProcessor.class,
				() -> new PreLockCheckPostProcessor((call) -> false, ReactorAdvice::new));
		this.beans.registerBean(EarlyProxyPostProcessor.class);
	}

	protected LockAttributeSource createAttributeSource() {
		return new LockAttributeSource(this.beans.getBeanFactory());
	}

	protected LockInterceptor[] createInterceptors(LockAttributeSource source) {
		return new LockInterceptor[0];
	}

	/** Starts the context with the given beans and returns the first. */
	public <T> T start(Class<T> bean, Class<?>... others) {
		this.beans.registerBean(bean);
		for (Class<?> other : others) {
			this.beans.registerBean(other);
		}
		this.beans.refresh();
		return this.beans.getBean(bean);
	}

	public void setProperty(String name, String value) {
		this.beans.getEnvironment().getPropertySources().addFirst(new MapPropertySource(name, Map.of(name, value)));
	}

	protected final InternalRegistry registry() {
		this.registryUsed = true;
		return this.locks.registry();
	}

	/** Whether the interceptor has obtained the registry. */
	public boolean isRegistryUsed() {
		return this.registryUsed;
	}

	private void record(LockEvent event) {
		String change = event.getClass().getSimpleName().replaceAll("Lock|Event", "");
		this.log.add(change.toLowerCase(Locale.ROOT) + " " + event.getKey());
	}

	/** Returns lock events such as {@code acquired work}, and entries added by tests. */
	public List<String> log() {
		return this.log;
	}

	public boolean isHeld(String key) {
		return this.locks.registry().holder(key).isPresent();
	}

	/** Stops the registry as a graceful shutdown does, and then restarts it. */
	public void stop() {
		DefaultLockRegistry registry = this.locks.registry();
		registry.stop(this.gracePeriod, this.stopTimeout);
		registry.start();
	}

	public void close() {
		this.beans.close();
		this.locks.close();
	}

}
