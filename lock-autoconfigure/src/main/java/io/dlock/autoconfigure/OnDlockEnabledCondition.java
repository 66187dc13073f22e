package io.dlock.autoconfigure;

import io.dlock.internal.diagnostics.EnabledProperty;

import org.springframework.boot.autoconfigure.condition.ConditionOutcome;
import org.springframework.boot.autoconfigure.condition.SpringBootCondition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.core.type.AnnotatedTypeMetadata;

/**
 * Matches unless {@code dlock.enabled} is {@code false}. Unlike
 * {@code @ConditionalOnProperty}, it does not treat an empty or misspelled value as
 * {@code false}, which would disable all locking.
 */
class OnDlockEnabledCondition extends SpringBootCondition {

	@Override
	public ConditionOutcome getMatchOutcome(ConditionContext context, AnnotatedTypeMetadata metadata) {
		return EnabledProperty.isEnabled(context.getEnvironment())
				? ConditionOutcome.match("dlock.enabled is not false")
				: ConditionOutcome.noMatch("dlock.enabled is false");
	}

}
