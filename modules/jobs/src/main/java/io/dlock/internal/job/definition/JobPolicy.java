package io.dlock.internal.job.definition;

import java.time.Duration;

import io.dlock.annotation.MisfirePolicy;
import io.dlock.annotation.SingletonJob;
import org.jspecify.annotations.Nullable;

/**
 * How a {@link SingletonJob} recovers from failed and missed executions.
 *
 * @param maxRetries the maximum number of retries of a failed execution
 * @param retryDelay the fixed delay before a retry, or {@code null} for the default
 * backoff
 * @param misfire what happens to executions that were missed
 */
public record JobPolicy(int maxRetries, @Nullable Duration retryDelay, MisfirePolicy misfire) {

	/** Returns whether failed executions are retried. */
	public boolean hasRetries() {
		return this.maxRetries > 0;
	}

	/** Returns whether the latest missed execution still runs. */
	public boolean catchesUp() {
		return this.misfire == MisfirePolicy.RUN_ONCE;
	}

}
