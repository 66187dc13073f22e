package io.dlock.internal.actuate;

import io.dlock.internal.actuate.DlockEndpoint.JobCancellationDescriptor;
import io.dlock.internal.actuate.DlockEndpoint.JobPauseDescriptor;
import io.dlock.internal.actuate.DlockEndpoint.JobRunDescriptor;
import io.dlock.internal.actuate.DlockEndpoint.JobsDescriptor;
import io.dlock.internal.actuate.DlockEndpoint.LockReleaseDescriptor;
import io.dlock.internal.actuate.DlockEndpoint.LocksDescriptor;
import io.dlock.internal.actuate.DlockEndpoint.WorkersDescriptor;

import org.springframework.boot.actuate.endpoint.annotation.DeleteOperation;
import org.springframework.boot.actuate.endpoint.annotation.ReadOperation;
import org.springframework.boot.actuate.endpoint.annotation.WriteOperation;
import org.springframework.boot.actuate.endpoint.jmx.annotation.EndpointJmxExtension;

/**
 * {@link EndpointJmxExtension @EndpointJmxExtension} that exposes each method of the
 * {@link DlockEndpoint} as an MBean operation of the same name.
 */
@EndpointJmxExtension(endpoint = DlockEndpoint.class)
public class DlockEndpointJmxExtension {

	/** Actuator does not pass the principal of a JMX connection to an operation. */
	private static final String USER = "a JMX client";

	private final DlockEndpoint delegate;

	public DlockEndpointJmxExtension(DlockEndpoint delegate) {
		this.delegate = delegate;
	}

	@ReadOperation
	public LocksDescriptor locks() {
		return this.delegate.locks(null);
	}

	@ReadOperation
	public LockDescriptor lock(String key) {
		return this.delegate.lock(key);
	}

	@DeleteOperation
	public LockReleaseDescriptor forceReleaseLock(String key) {
		return this.delegate.forceReleaseLock(key, USER);
	}

	@ReadOperation
	public JobsDescriptor jobs() {
		return this.delegate.jobs();
	}

	@ReadOperation
	public JobDescriptor job(String name) {
		return this.delegate.job(name);
	}

	@WriteOperation
	public JobRunDescriptor runJob(String name) {
		return this.delegate.runJob(name, USER);
	}

	@WriteOperation
	public JobCancellationDescriptor cancelJob(String name) {
		return this.delegate.cancelJob(name, USER);
	}

	@WriteOperation
	public JobPauseDescriptor pauseJob(String name) {
		return this.delegate.setPaused(name, true, USER);
	}

	@WriteOperation
	public JobPauseDescriptor resumeJob(String name) {
		return this.delegate.setPaused(name, false, USER);
	}

	@ReadOperation
	public WorkersDescriptor workers() {
		return this.delegate.workers();
	}

}
