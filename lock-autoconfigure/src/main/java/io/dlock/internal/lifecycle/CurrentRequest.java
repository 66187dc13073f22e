package io.dlock.internal.lifecycle;

import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Function;

import org.jspecify.annotations.Nullable;

import org.springframework.web.context.request.RequestAttributes;
import org.springframework.web.context.request.RequestContextHolder;

/**
 * Identifies the current thread's web request and registers a callback for the end of its
 * current scope, so that leaked locks can be detected. It is a separate class because
 * spring-web is optional.
 * <p>
 * Spring's {@code RequestContextFilter} and each dispatch open separate scopes for the
 * same request, so the identity is stored in a request attribute.
 */
public final class CurrentRequest implements Function<Consumer<Object>, @Nullable Object> {

	private static final String ATTRIBUTE = CurrentRequest.class.getName();

	/** Registers at most one callback per scope and thread, replacing any earlier one. */
	@Override
	public @Nullable Object apply(Consumer<Object> onScopeEnd) {
		RequestAttributes scope = RequestContextHolder.getRequestAttributes();
		if (scope == null) {
			return null;
		}
		try {
			Object id = Objects.requireNonNullElseGet(scope.getAttribute(ATTRIBUTE, RequestAttributes.SCOPE_REQUEST),
					Object::new);
			scope.setAttribute(ATTRIBUTE, id, RequestAttributes.SCOPE_REQUEST);
			scope.registerDestructionCallback(ATTRIBUTE + "." + Thread.currentThread().getId(),
					() -> onScopeEnd.accept(id), RequestAttributes.SCOPE_REQUEST);
			return id;
		}
		catch (RuntimeException ex) {
			return null; // The thread has inherited the scope of a completed request.
		}
	}

}
