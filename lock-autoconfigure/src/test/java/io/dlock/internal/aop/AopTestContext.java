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
import io.dlock.internal.job.definition.JobAnnotationParser;
import io.dlock.internal.job.definition.JobCatalog;
import io.dlock.internal.job.execution.ClaimResult;
import io.dlock.internal.job.execution.ExecutionClaimer;
import io.dlock.internal.job.execution.JobInterceptor;
import io.dlock.internal.reactive.ReactorAdvice;
import io.dlock.internal.testsupport.InMemoryLocks;
import io.dlock.internal.worker.WorkerAnnotationParser;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationHandler;
import io.micrometer.observation.ObservationRegistry;

import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.env.MapPropertySource;

import static org.mockito.ArgumentMatchers.any;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.withSettings;

/**
 * A minimal application context whose annotated methods use {@link InMemoryLocks}.
 */
public final class AopTestContext {

	public static final Duration TIMEOUT = Duration.ofSeconds(20);

	private final ObservationRegistry observations = ObservationRegistry.create();

	private final List<String> outcomes = new CopyOnWriteArrayList<>();

	public final InMemoryLocks locks = new InMemoryLocks(this::record);

	/** Stands in for the lookup of the {@link ObservationRegistry} bean. */
	public volatile Supplier<ObservationRegistry> observationLookup = () -> this.observations;

	/** How long {@link #stop()} lets methods finish before it interrupts them. */
	public volatile Duration gracePeriod = Duration.ZERO;

	/** The claim that is returned for calls of a job. */
	public volatile ClaimResult claim = ClaimResult.DIRECT;

	private final Duration stopTimeout;

	public final AnnotationConfigApplicationContext beans = new AnnotationConfigApplicationContext();

	private final List<String> log = new CopyOnWriteArrayList<>();

	private volatile boolean registryUsed;

	public AopTestContext() {
		this(TIMEOUT);
	}

	/** Creates a context that waits at most this long for interrupted methods to end. */
	public AopTestContext(Duration stopTimeout) {
		this.stopTimeout = stopTimeout;
		this.observations.observationConfig().observationHandler(new OutcomeRecorder(this.outcomes));
		this.beans.registerBean(AopTestContext.class, () -> this);
		ExecutionClaimer claimer = mock(withSettings().stubOnly());
		given(claimer.claim(any(), any(), any())).willAnswer((call) -> this.claim);
		LockAttributeSource source = attributeSource(this.beans);
		JobInterceptor jobs = new JobInterceptor(source, this::registry, claimer, () -> this.observationLookup.get());
		this.beans.registerBean(LockAnnotationBeanPostProcessor.class,
				() -> new LockAnnotationBeanPostProcessor(this.beans, source, this::registry,
						() -> this.observationLookup.get(), ReactorAdvice::new, jobs));
		this.beans.registerBean(PreLockCheckPostProcessor.class,
				() -> new PreLockCheckPostProcessor((call) -> false, ReactorAdvice::new));
		this.beans.registerBean(JobCatalog.class, () -> new JobCatalog(source));
	}

	/** Returns a source that knows all lock annotations. */
	public static LockAttributeSource attributeSource(ApplicationContext context) {
		return new LockAttributeSource(context, new WorkerAnnotationParser(), new JobAnnotationParser());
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

	private InternalRegistry registry() {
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

	/** Returns the {@code outcome} tag of each job observation. */
	public List<String> outcomes() {
		return this.outcomes;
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
