package io.dlock.internal.actuate;

import java.util.Map;
import java.util.function.Supplier;

import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;

import org.springframework.expression.Expression;
import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.util.ReflectionUtils;

/**
 * Implements Spring Boot 3's {@code HealthIndicator} in a proxy. dlock is compiled
 * against Spring Boot 4, which moved the health API, so the result is built reflectively.
 *
 * @param health supplies the current health
 */
public record Boot3HealthInterceptor(Supplier<LockHealth> health) implements MethodInterceptor {

	private static final Expression HEALTH_FACTORY = new SpelExpressionParser().parseExpression(
			"T(org.springframework.boot.actuate.health.Health).status(status()).withDetails(details()).build()");

	@Override
	public @Nullable Object invoke(MethodInvocation invocation) {
		if (ReflectionUtils.isToStringMethod(invocation.getMethod())) {
			return "dlock health indicator";
		}
		LockHealth current = this.health.get();
		// The method is either health() or getHealth(boolean includeDetails).
		Object[] arguments = invocation.getArguments();
		boolean includeDetails = arguments.length == 0 || Boolean.TRUE.equals(arguments[0]);
		return HEALTH_FACTORY.getValue(includeDetails ? current : new LockHealth(current.status(), Map.of()));
	}

}
