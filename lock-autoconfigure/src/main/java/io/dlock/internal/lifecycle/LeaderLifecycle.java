package io.dlock.internal.lifecycle;

import io.dlock.internal.core.DefaultLockRegistry;

import org.springframework.context.SmartLifecycle;
import org.springframework.scheduling.concurrent.ExecutorConfigurationSupport;

/**
 * Tells leaders to stop before Spring waits for its executors, on which their work may
 * run. They keep their locks until the {@link RegistryLifecycle} stops, which also waits
 * for their listeners.
 */
public final class LeaderLifecycle implements SmartLifecycle {

	/** After web servers stop, and immediately before executors and schedulers do. */
	private static final int PHASE = ExecutorConfigurationSupport.DEFAULT_PHASE + 1;

	private final DefaultLockRegistry registry;

	public LeaderLifecycle(DefaultLockRegistry registry) {
		this.registry = registry;
	}

	@Override
	public void start() {
		// Elections begin when the RegistryLifecycle starts.
	}

	@Override
	public void stop() {
		this.registry.stopLeaders();
	}

	@Override
	public boolean isRunning() {
		return this.registry.isRunning();
	}

	@Override
	public int getPhase() {
		return PHASE;
	}

}
