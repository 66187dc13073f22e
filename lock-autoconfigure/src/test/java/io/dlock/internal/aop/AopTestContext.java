package io.dlock.internal.aop;

import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;

import io.dlock.LockRegistry;
import io.dlock.event.LockEvent;
import io.dlock.internal.aop.ExecutionCoordinator.Claim;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.memory.InMemoryLocks;
import io.dlock.internal.reactive.ReactorAdvice;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationHandler;
import io.micrometer.observation.ObservationRegistry;
import org.aopalliance.intercept.MethodInvocation;

import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.env.MapPropertySource;

/**
 * A minimal application context whose annotated methods use {@link InMemoryLocks}.
 */
final class AopTestContext {

	static final Duration TIMEOUT = Duration.ofSeconds(20);

	static final ExecutionCoordinator NO_SCHEDULER = new StubCoordinator(() -> Claim.DIRECT);

	private final ObservationRegistry observations = ObservationRegistry.create();

	private final List<String> outcomes = new CopyOnWriteArrayList<>();

	final InMemoryLocks locks = new InMemoryLocks(this::record);

	/** How long {@link #stop()} lets methods finish before it interrupts them. */
	volatile Duration gracePeriod = Duration.ZERO;

	/** The claim that the coordinator returns for calls of a job. */
	volatile Claim claim = Claim.DIRECT;

	private final Duration stopTimeout;

	final AnnotationConfigApplicationContext beans = new AnnotationConfigApplicationContext();

	private final List<String> log = new CopyOnWriteArrayList<>();

	private volatile boolean registryUsed;

	AopTestContext() {
		this(TIMEOUT);
	}

	/** Creates a context that waits at most this long for interrupted methods to end. */
	AopTestContext(Duration stopTimeout) {
		this.stopTimeout = stopTimeout;
		this.observations.observationConfig().observationHandler(new OutcomeRecorder(this.outcomes));
		this.beans.registerBean(AopTestContext.class, () -> this);
		ExecutionCoordinator coordinator = new StubCoordinator(() -> this.claim);
		this.beans.registerBean(LockAnnotationBeanPostProcessor.class,
				() -> new LockAnnotationBeanPostProcessor(this.beans, this::registry, coordinator,
						() -> this.observations, ReactorAdvice::new));
		this.beans.registerBean(PreLockCheckPostProcessor.class, () -> new PreLockCheckPostProcessor(coordinator));
	}

	/** Starts the context with the given beans and returns the first. */
	<T> T start(Class<T> bean, Class<?>... others) {
		this.beans.registerBean(bean);
		for (Class<?> other : others) {
			this.beans.registerBean(other);
		}
		this.beans.refresh();
		return this.beans.getBean(bean);
	}

	void setProperty(String name, String value) {
		this.beans.getEnvironment().getPropertySources().addFirst(new MapPropertySource(name, Map.of(name, value)));
	}

	private LockRegistry registry() {
		this.registryUsed = true;
		return this.locks.registry();
	}

	/** Whether the interceptor has obtained the registry. */
	boolean isRegistryUsed() {
		return this.registryUsed;
	}

	private void record(LockEvent event) {
		String change = event.getClass().getSimpleName().replaceAll("Lock|Event", "");
		this.log.add(change.toLowerCase(Locale.ROOT) + " " + event.getKey());
	}

	/** Returns lock events such as {@code acquired work}, and entries added by tests. */
	List<String> log() {
		return this.log;
	}

	/** Returns the {@code outcome} tag of each job observation. */
	List<String> outcomes() {
		return this.outcomes;
	}

	boolean isHeld(String key) {
		return this.locks.registry().holder(key).isPresent();
	}

	/** Stops the registry as a graceful shutdown does, and then restarts it. */
	void stop() {
		DefaultLockRegistry registry = (DefaultLockRegistry) this.locks.registry();
		registry.stop(this.gracePeriod, this.stopTimeout);
		registry.start();
	}

	void close() {
		this.beans.close();
		this.locks.close();
	}

	/** Returns the claim that the test has chosen. */
	private record StubCoordinator(Supplier<Claim> next) implements ExecutionCoordinator {

		@Override
		public Claim claim(LockAttribute job, String key, MethodInvocation invocation) {
			return this.next.get();
		}

		@Override
		public boolean isScheduled(MethodInvocation invocation) {
			return false;
		}

		@Override
		public Object attach(MethodInvocation invocation, boolean nested) throws Throwable {
			return invocation.proceed();
		}

		@Override
		public Object proceedWithAttached(MethodInvocation invocation) throws Throwable {
			return invocation.proceed();
		}

	}

	private record OutcomeRecorder(List<String> outcomes) implements ObservationHandler<Observation.Context> {

		@Override
		public void onStop(Observation.Context context) {
			this.outcomes.add(context.getLowCardinalityKeyValue("outcome").getValue());
		}

		@Override
		public boolean supportsContext(Observation.Context context) {
			return context.getName().equals("dlock.job.run");
		}

	}

}
