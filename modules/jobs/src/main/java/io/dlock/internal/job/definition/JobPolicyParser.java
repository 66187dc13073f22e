package io.dlock.internal.job.definition;

import java.time.Duration;
import java.util.function.BinaryOperator;

import io.dlock.annotation.SingletonJob;
import org.jspecify.annotations.Nullable;

import org.springframework.format.datetime.standard.DurationFormatterUtils;
import org.springframework.util.Assert;

/**
 * Parses and validates the retry and misfire attributes of a {@link SingletonJob}.
 */
final class JobPolicyParser {

	private static final Duration MAX_RETRY_DELAY = Duration.ofDays(365);

	/** Resolves the placeholders in an attribute, given its name and its value. */
	private final BinaryOperator<String> placeholderResolver;

	JobPolicyParser(BinaryOperator<String> placeholderResolver) {
		this.placeholderResolver = placeholderResolver;
	}

	/**
	 * Returns the policy of a job.
	 * @throws IllegalStateException if an attribute is invalid
	 */
	JobPolicy parse(SingletonJob job) {
		int maxRetries = parseMaxRetries(job);
		Duration retryDelay = parseRetryDelay(job);
		// A placeholder may disable retries in some environments and leave the delay set.
		Assert.state(retryDelay == null || maxRetries > 0 || !job.maxRetriesString().isEmpty(),
				"retryDelay has no effect without retries. Set maxRetries or remove retryDelay");
		return new JobPolicy(maxRetries, retryDelay, job.misfire());
	}

	private int parseMaxRetries(SingletonJob job) {
		Assert.state(job.maxRetries() >= 0, () -> "maxRetries must be 0 or more, but was " + job.maxRetries());
		String value = this.placeholderResolver.apply("maxRetriesString", job.maxRetriesString()).strip();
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

	private @Nullable Duration parseRetryDelay(SingletonJob job) {
		String value = this.placeholderResolver.apply("retryDelay", job.retryDelay()).strip();
		if (value.isEmpty()) {
			return null;
		}
		String message = "retryDelay must be a duration with a unit, from 0s to %dd, but was '%s'"
			.formatted(MAX_RETRY_DELAY.toDays(), value);
		Assert.state(value.chars().anyMatch(Character::isLetter), message);
		try {
			Duration delay = DurationFormatterUtils.detectAndParse(value);
			Assert.state(!delay.isNegative() && delay.compareTo(MAX_RETRY_DELAY) <= 0, message);
			return delay;
		}
		catch (IllegalArgumentException ex) {
			throw new IllegalStateException(message, ex);
		}
	}

}
