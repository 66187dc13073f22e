package io.dlock.internal.job.execution;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.UnaryOperator;

import io.dlock.LockOptions;
import io.dlock.annotation.MisfirePolicy;
import io.dlock.history.ForwardingStore;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.core.RegistrySettings;
import io.dlock.internal.job.definition.JobDefinition;
import io.dlock.internal.job.definition.JobPolicy;
import io.dlock.internal.job.definition.TestPolicies;
import io.dlock.internal.job.history.ExecutionRecord.State;
import io.dlock.internal.job.history.StoredJobState;
import io.dlock.internal.job.operations.TestOperations;
import io.dlock.internal.job.scheduling.JobTask;
import io.dlock.internal.job.scheduling.Schedule;
import io.dlock.internal.job.scheduling.TestTasks;
import io.dlock.internal.store.AcquireResult;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.LockStore.AcquireRequest;
import io.dlock.internal.store.LockStore.LockStatus;
import io.dlock.internal.store.LockStore.ReleaseRequest;
import io.dlock.internal.store.StoreListener;
import org.jspecify.annotations.Nullable;

import org.springframework.scheduling.TaskScheduler;
import org.springframework.util.ClassUtils;

import static org.mockito.BDDMockito.willReturn;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.spy;

/**
 * An instance with one job, whose connection to the store a test can manipulate.
 */
final class TestInstance extends ForwardingStore {

	final JobDefinition job;

	Schedule schedule = TestTasks.fixedRate(Duration.ofHours(1));

	final TaskScheduler scheduler = mock();

	final DefaultLockRegistry registry;

	final ExecutionClaimer claimer;

	Runnable beforeClaim = () -> {
	};

	volatile boolean losesResponses;

	volatile boolean disconnected;

	volatile boolean unreachable;

	/** If set, replaces the status that the store reports. */
	volatile @Nullable LockStatus status;

	/** Changes the status that the store reports. */
	volatile UnaryOperator<LockStatus> statusFilter = UnaryOperator.identity();

	private volatile @Nullable StoreListener listener;

	TestInstance(String name, LockStore store) {
		this(name, store, TestPolicies.of(1, MisfirePolicy.RUN_ONCE));
	}

	TestInstance(String name, LockStore store, JobPolicy policy) {
		this(name, store, policy, Duration.ofSeconds(10));
	}

	TestInstance(String name, LockStore store, JobPolicy policy, Duration ttl) {
		super(store);
		this.job = job("job", policy);
		this.registry = new DefaultLockRegistry(this, new RegistrySettings(name, ttl, Duration.ofMillis(200)),
				List.of());
		this.registry.start();
		this.claimer = new ExecutionClaimer(() -> this.registry);
	}

	private static JobDefinition job(String name, JobPolicy policy) {
		JobDefinition job = spy(new JobDefinition(ClassUtils.getMethod(Runnable.class, "run"), name, () -> name, policy,
				false, null, Duration.ZERO, Duration.ZERO, LockOptions.defaults()));
		willReturn(name).given(job).key();
		return job;
	}

	JobTask task() {
		return TestTasks.task(this.job, this.scheduler, this.schedule);
	}

	StoredJobState poll(JobTask... tasks) {
		StoredJobState state = this.claimer.repository().readAndRepair(this.job, this.registry.describe("job"));
		this.claimer.onPoll(state, List.of(tasks));
		return state;
	}

	boolean markOverdueLogged(Instant since) {
		return TestOperations.markOverdueLogged(this.claimer, this.job, since);
	}

	void pause(boolean paused) {
		this.claimer.repository().setPaused(this.job, paused, "ann");
	}

	Optional<ExecutionClaim> claim(@Nullable String user) {
		return this.claimer.tryClaim(this.job, "job", TestTasks.firing(task(), user));
	}

	/** Runs the execution that is due, if any, and returns its scheduled time. */
	Optional<Instant> run(State outcome) {
		return claim(null).map((claim) -> {
			claim.end(outcome, "");
			claim.lease().close();
			return claim.execution().scheduledTime();
		});
	}

	Optional<Instant> run() {
		return run(State.SUCCEEDED);
	}

	void reconnect() {
		Objects.requireNonNull(this.listener).connected();
	}

	void close() {
		this.claimer.close();
		this.registry.stop(Duration.ZERO, Duration.ZERO);
	}

	@Override
	public void start(String instanceId, StoreListener listener) {
		this.listener = listener;
		super.start(instanceId, listener);
	}

	@Override
	public CompletionStage<AcquireResult> acquire(AcquireRequest request) {
		this.beforeClaim.run();
		CompletionStage<AcquireResult> result = super.acquire(request);
		return this.losesResponses ? CompletableFuture.failedFuture(new IOException("lost")) : result;
	}

	@Override
	public CompletionStage<LockStatus> describe(String key) {
		if (this.unreachable) {
			return CompletableFuture.failedFuture(new IOException("unreachable"));
		}
		LockStatus status = this.status;
		return (status != null) ? CompletableFuture.completedFuture(status)
				: super.describe(key).thenApply(this.statusFilter);
	}

	@Override
	public CompletionStage<Void> release(ReleaseRequest request) {
		return this.disconnected ? CompletableFuture.failedFuture(new IOException("disconnected"))
				: super.release(request);
	}

}
