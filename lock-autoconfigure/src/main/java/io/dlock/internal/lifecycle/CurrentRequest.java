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

	private static final int SCOPE = RequestAttributes.SCOPE_REQUEST;

	/** Registers at most one callback per scope and thread, replacing any earlier one. */
	@Override
	public @Nullable Object apply(Consumer<Object> onScopeEnd) {
		RequestAttributes scope = RequestContextHolder.getRequestAttributes();
		if (scope == null) {
			return null;
		}
		// One per thread, because a task decorator can share a scope between threads.
		String name = CurrentRequest.class.getName() + "." + Thread.currentThread().getId();
		try {
			Object id = Objects.requireNonNullElseGet(scope.getAttribute(name, SCOPE), Object::new);
			scope.setAttribute(name, id, SCOPE);
			scope.registerDestructionCallback(name, () -> {
				scope.setAttribute(name, id, SCOPE); // An include removes its attributes.
				onScopeEnd.accept(id);
			}, SCOPE);
			return id;
		}
		catch (RuntimeException ex) {
			return null; // The thread has inherited the scope of a completed request.
		}
	}

}
