package io.dlock.internal.lifecycle;

import java.util.function.Consumer;
import java.util.function.Function;

import org.jspecify.annotations.Nullable;

import org.springframework.web.context.request.RequestAttributes;
import org.springframework.web.context.request.RequestContextHolder;

/**
 * Resolves the current thread's web request and registers a callback for its completion,
 * so that leaked locks can be detected. It is a separate class because spring-web is
 * optional.
 */
public final class CurrentRequest implements Function<Consumer<Object>, @Nullable Object> {

	/** Registers at most one callback per thread, replacing any earlier one. */
	@Override
	public @Nullable Object apply(Consumer<Object> onCompletion) {
		RequestAttributes request = RequestContextHolder.getRequestAttributes();
		if (request != null) {
			request.registerDestructionCallback(CurrentRequest.class.getName() + "." + Thread.currentThread().getId(),
					() -> onCompletion.accept(request), RequestAttributes.SCOPE_REQUEST);
		}
		return request;
	}

}
