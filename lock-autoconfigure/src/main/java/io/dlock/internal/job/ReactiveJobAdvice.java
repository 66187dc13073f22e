package io.dlock.internal.job;

import io.dlock.internal.aop.ReactiveMethods;
import org.aopalliance.intercept.MethodInvocation;

/**
 * The advice for {@linkplain ReactiveMethods reactive} jobs. Its implementation needs
 * Reactor, and is only loaded if the application has such a job.
 */
public interface ReactiveJobAdvice {

	/** Returns a result that runs or skips the job for each subscription. */
	Object run(JobInterceptor interceptor, JobDefinition job, MethodInvocation invocation);

	/** Invokes a job without arguments through its proxy, and subscribes to it. */
	void subscribe(JobDefinition job);

}
