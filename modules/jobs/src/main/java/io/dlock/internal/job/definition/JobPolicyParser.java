package io.dlock.internal.job.definition;

import java.time.Duration;

import io.dlock.annotation.SingletonJob;
import io.dlock.internal.aop.AttributeResolver;

import org.springframework.util.Assert;

/**
 * Parses and validates the retry and misfire attributes of a {@link SingletonJob}.
 */
final class JobPolicyParser {

	private static final Duration MAX_RETRY_DELAY = Duration.ofDays(365);

	private final AttributeResolver resolver;

	JobPolicyParser(AttributeResolver resolver) {
		this.resolver = resolver;
	}

	/**
	 * Returns the policy of a job.
	 * @throws IllegalStateException if an attribute is invalid
	 */
	JobPolicy parse(SingletonJob job) {
		int maxRetries = parseMaxRetries(job);
		Duration retryDelay = this.resolver.parseOptionalDuration("retryDelay", job.retryDelay());
		Assert.state(retryDelay == null || retryDelay.compareTo(MAX_RETRY_DELAY) <= 0,
				() -> "retryDelay '%s' must not exceed %dd".formatted(job.retryDelay(), MAX_RETRY_DELAY.toDays()));
		// A placeholder may disable retries in some environments and leave the delay set.
		Assert.state(retryDelay == null || maxRetries > 0 || !job.maxRetriesString().isEmpty(),
				"retryDelay has no effect without retries. Set maxRetries or remove retryDelay");
		return new JobPolicy(maxRetries, retryDelay, job.misfire());
	}

	private int parseMaxRetries(SingletonJob job) {
		Assert.state(job.maxRetries() >= 0, () -> "maxRetries must be 0 or more, but was " + job.maxRetries());
		String value = this.resolver.resolve("maxRetriesString", job.maxRetriesString()).strip();
		if (value.isEmpty()) {
			return job.maxRetries();
		}
		String message = "maxRetriesString must be an integer of 0 or more, but was '%s'".formatted(value);
		try {
			int maxRetries = Integer.parseInt(value);
			Assert.state(maxRetries >= 0, message);
			return maxRetries;
		}
		catch (NumberFormatException ex) {
			throw new IllegalStateException(message, ex);
		}
	}

}
