package io.dlock.internal.lifecycle;

import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

import io.dlock.internal.job.operations.JobPoller;
import io.dlock.internal.worker.WorkerSupervisor;

import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.boot.context.event.ApplicationStartedEvent;
import org.springframework.boot.context.event.SpringApplicationEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;

/**
 * Starts job polling, workers and the configured leader elections once the application is
 * ready. Events from child contexts are ignored.
 */
public class BackgroundWorkStarter implements ApplicationListener<SpringApplicationEvent> {

	/** Maximum time to wait for application runners before job polling starts. */
	private static final Duration RUNNER_TIMEOUT = Duration.ofSeconds(30);

	private final ConfigurableApplicationContext context;

	private final JobPoller poller;

	private final WorkerSupervisor workers;

	private final boolean workersEnabled;

	private final List<String> electionKeys;

	public BackgroundWorkStarter(ConfigurableApplicationContext context, JobPoller poller, WorkerSupervisor workers,
			boolean workersEnabled, List<String> electionKeys) {
		this.context = context;
		this.poller = poller;
		this.workers = workers;
		this.workersEnabled = workersEnabled;
		this.electionKeys = electionKeys;
	}

	@Override
	public void onApplicationEvent(SpringApplicationEvent event) {
		if (this.context.isClosed()) {
			return; // An earlier listener has closed it.
		}
		if (event instanceof ApplicationStartedEvent started && this.context.equals(started.getApplicationContext())) {
			this.poller.startWithin(RUNNER_TIMEOUT, this::waitingForRunners);
		}
		if (event instanceof ApplicationReadyEvent ready && this.context.equals(ready.getApplicationContext())) {
			this.poller.start();
			if (this.workersEnabled) {
				this.workers.onApplicationReady();
			}
			// Only the context that owns the registry joins elections. A worker may
			// already have closed it.
			if (!this.context.isClosed() && this.context.containsLocalBean(LockEngine.BEAN_NAME)) {
				this.electionKeys.forEach(this.context.getBean(LockEngine.class).registry()::joinElection);
			}
		}
	}

	private List<String> waitingForRunners() {
		return Stream.concat(this.electionKeys.stream(), this.workers.activeByName().keySet().stream()).toList();
	}

}
