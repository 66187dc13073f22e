package io.dlock.internal.job.definition;

import java.time.Duration;

import io.dlock.annotation.MisfirePolicy;
import org.jspecify.annotations.Nullable;

/**
 * Creates every {@link JobPolicy} of the tests, so that a new attribute needs its default
 * in only one place.
 */
public final class TestPolicies {

	private TestPolicies() {
	}

	/** Returns the policy of a job that neither retries nor catches up. */
	public static JobPolicy defaults() {
		return retrying(0);
	}

	/** Returns a policy that retries with the default backoff and skips misfires. */
	public static JobPolicy retrying(int maxRetries) {
		return retrying(maxRetries, null);
	}

	/** Returns a policy that retries after the given delay and skips misfires. */
	public static JobPolicy retrying(int maxRetries, @Nullable Duration retryDelay) {
		return create(maxRetries, retryDelay, MisfirePolicy.SKIP);
	}

	/** Returns a policy with the default backoff. */
	public static JobPolicy of(int maxRetries, MisfirePolicy misfire) {
		return create(maxRetries, null, misfire);
	}

	private static JobPolicy create(int maxRetries, @Nullable Duration retryDelay, MisfirePolicy misfire) {
		return new JobPolicy(maxRetries, retryDelay, misfire);
	}

}
