package io.dlock.internal.job;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

import io.dlock.internal.aop.AopTestContext;
import io.dlock.internal.aop.LockAttributeSource;
import io.dlock.internal.aop.LockInterceptor;
import io.dlock.internal.job.definition.JobAnnotationParser;
import io.dlock.internal.job.definition.JobCatalog;
import io.dlock.internal.job.execution.ClaimResult;
import io.dlock.internal.job.execution.ExecutionClaimer;
import io.dlock.internal.job.execution.JobInterceptor;
import io.dlock.internal.worker.WorkerAnnotationParser;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationHandler;

import org.springframework.context.ConfigurableApplicationContext;

import static org.mockito.ArgumentMatchers.any;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.withSettings;

/**
 * An {@link AopTestContext} that also supports jobs. Their claims come from the test.
 */
public final class JobTestContext extends AopTestContext {

	/** The claim that is returned for calls of a job. */
	public volatile ClaimResult claim = ClaimResult.DIRECT;

	private final List<String> outcomes = new CopyOnWriteArrayList<>();

	public JobTestContext() {
		this(TIMEOUT);
	}

	/** Creates a context that waits at most this long for interrupted methods to end. */
	public JobTestContext(Duration stopTimeout) {
		super(stopTimeout);
		this.observations.observationConfig().observationHandler(new OutcomeRecorder(this.outcomes));
		this.beans.registerBean(JobCatalog.class, () -> new JobCatalog(this.beans.getBean(LockAttributeSource.class)));
	}

	/** Returns a source that knows all lock annotations. */
	public static LockAttributeSource attributeSource(ConfigurableApplicationContext context) {
		return new LockAttributeSource(context.getBeanFactory(), new WorkerAnnotationParser(),
				new JobAnnotationParser());
	}

	@Override
	protected LockAttributeSource createAttributeSource() {
		return attributeSource(this.beans);
	}

	@Override
	protected LockInterceptor[] createInterceptors(LockAttributeSource source) {
		ExecutionClaimer claimer = mock(withSettings().stubOnly());
		given(claimer.claim(any(), any(), any())).willAnswer((call) -> this.claim);
		return new LockInterceptor[] {
				new JobInterceptor(source, this::registry, claimer, () -> this.observationLookup.get()) };
	}

	/** Returns the {@code outcome} tag of each job observation. */
	public List<String> outcomes() {
		return this.outcomes;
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
