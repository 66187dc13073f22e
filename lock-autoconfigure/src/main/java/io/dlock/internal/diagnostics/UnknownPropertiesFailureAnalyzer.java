package io.dlock.internal.diagnostics;

import io.dlock.internal.diagnostics.PropertyNameValidator.UnknownPropertiesException;

import org.springframework.boot.diagnostics.AbstractFailureAnalyzer;
import org.springframework.boot.diagnostics.FailureAnalysis;

/**
 * Reports the unknown properties found by {@link PropertyNameValidator}.
 */
class UnknownPropertiesFailureAnalyzer extends AbstractFailureAnalyzer<UnknownPropertiesException> {

	@Override
	protected FailureAnalysis analyze(Throwable rootFailure, UnknownPropertiesException cause) {
		return new FailureAnalysis(cause.getMessage(),
				"Correct or remove these properties. The prefix 'dlock' is reserved for dlock.", cause);
	}

}
