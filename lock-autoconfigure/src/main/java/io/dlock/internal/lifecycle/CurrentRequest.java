package io.dlock.internal.lifecycle;

import java.util.function.Consumer;
import java.util.function.Function;

import jakarta.servlet.ServletRequest;
import jakarta.servlet.ServletRequestWrapper;
import org.jspecify.annotations.Nullable;

import org.springframework.util.StringUtils;
import org.springframework.web.context.request.RequestAttributes;
import org.springframework.web.context.request.RequestContextHolder;
import org.springframework.web.context.request.ServletRequestAttributes;

/**
 * Identifies the current thread's web request and registers a callback for the end of its
 * current scope, so that leaked locks can be detected. It is a separate class because
 * spring-web is optional.
 * <p>
 * Spring's {@code RequestContextFilter} and each dispatch open separate scopes for the
 * same request, so the identity is derived from the servlet request. That request is
 * never modified: it is not thread-safe, and a task decorator can share it with threads
 * that outlive it.
 */
public final class CurrentRequest implements Function<Consumer<Object>, @Nullable Object> {

	private static final String NAME = CurrentRequest.class.getName();

	private static final int SCOPE = RequestAttributes.SCOPE_REQUEST;

	/**
	 * Registers at most one callback per scope, replacing any earlier one. The callback
	 * can therefore call this method while Spring iterates over the scope's callbacks.
	 */
	@Override
	public @Nullable Object apply(Consumer<Object> onScopeEnd) {
		RequestAttributes scope = RequestContextHolder.getRequestAttributes();
		if (scope == null) {
			return null;
		}
		try {
			scope.getAttribute(NAME, SCOPE); // Fails if the scope has ended.
			Object id = (scope instanceof ServletRequestAttributes servlet) ? ServletRequestId.of(servlet) : scope;
			scope.registerDestructionCallback(NAME, () -> onScopeEnd.accept(id), SCOPE);
			return id;
		}
		catch (RuntimeException | LinkageError ex) {
			// The request has completed, or the container predates Servlet 6.
			return null;
		}
	}

	/** A separate class, because the Servlet API is optional. */
	private static final class ServletRequestId {

		static Object of(ServletRequestAttributes scope) {
			ServletRequest request = scope.getRequest();
			while (request instanceof ServletRequestWrapper wrapper) {
				request = wrapper.getRequest();
			}
			// Containers reuse request objects, so prefer the ID. A mock has none.
			String id = request.getRequestId();
			return StringUtils.hasLength(id) ? id : request;
		}

	}

}
