package io.dlock.internal.actuate;

import java.security.Principal;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;

import io.dlock.LockException;
import io.dlock.internal.actuate.DlockEndpoint.ErrorDescriptor;
import org.jspecify.annotations.Nullable;

import org.springframework.boot.actuate.endpoint.OperationResponseBody;
import org.springframework.boot.actuate.endpoint.SecurityContext;
import org.springframework.boot.actuate.endpoint.annotation.DeleteOperation;
import org.springframework.boot.actuate.endpoint.annotation.ReadOperation;
import org.springframework.boot.actuate.endpoint.annotation.Selector;
import org.springframework.boot.actuate.endpoint.annotation.WriteOperation;
import org.springframework.boot.actuate.endpoint.web.WebEndpointResponse;
import org.springframework.util.Assert;

/**
 * Base class for the web extensions of the {@link DlockEndpoint} that maps its resources
 * to paths and its exceptions to HTTP statuses. Actuator supports a single web extension
 * per endpoint, so the subclasses add the dashboard page to these operations.
 * <p>
 * Actuator paths cannot contain literal segments, so the first selector names the
 * resource. A lock or job is selected by the second segment or, equivalently, by the
 * {@code key} or {@code name} parameter. The parameter is required for values that
 * servers and firewalls reject in a path, such as those with a slash or a semicolon.
 */
public abstract class DlockEndpointWebExtension {

	private static final String LOCKS = "locks";

	private static final String JOBS = "jobs";

	private static final String WORKERS = "workers";

	private static final String DASHBOARD = "dashboard";

	private static final int STATUS_CONFLICT = 409;

	private final DlockEndpoint delegate;

	private final Dashboard dashboard;

	private final DashboardReader dashboardReader;

	protected DlockEndpointWebExtension(DlockEndpoint delegate, Dashboard dashboard) {
		this.delegate = delegate;
		this.dashboard = dashboard;
		this.dashboardReader = new DashboardReader(delegate);
	}

	protected Dashboard getDashboard() {
		return this.dashboard;
	}

	/**
	 * Handles {@code GET /locks}, {@code /jobs} and {@code /workers}. Also serves the
	 * dashboard's data and assets. Browsers accept any media type for a script, so
	 * content negotiation could not select a separate operation.
	 */
	@ReadOperation
	public WebEndpointResponse<Object> read(@Selector String resource, @Nullable String key, @Nullable String name,
			@Nullable String limit) {
		if (this.dashboard.isAsset(resource)) {
			return this.dashboard.getAsset(resource);
		}
		return respond(() -> switch (resource) {
			case LOCKS -> (key != null) ? this.delegate.lock(key) : this.delegate.locks(parseLimit(limit));
			case JOBS -> (name != null) ? this.delegate.job(name) : this.delegate.jobs();
			case WORKERS -> this.delegate.workers();
			case DASHBOARD -> this.dashboardReader.read((key != null) ? key : "", parseLimit(limit));
			default -> throw unknownResource(resource);
		});
	}

	/**
	 * Handles {@code GET /locks/{key}} and {@code GET /jobs/{name}}.
	 */
	@ReadOperation
	public WebEndpointResponse<Object> readById(@Selector String resource, @Selector String id) {
		return respond(() -> switch (resource) {
			case LOCKS -> this.delegate.lock(id);
			case JOBS -> this.delegate.job(id);
			case WORKERS -> throw new ResourceNotFoundException("Workers can only be retrieved as a list");
			default -> throw unknownResource(resource);
		});
	}

	/**
	 * Handles {@code POST /jobs?name={name}}.
	 */
	@WriteOperation
	public WebEndpointResponse<Object> write(@Selector String resource, @Nullable String name, @Nullable String action,
			SecurityContext securityContext) {
		return respond(() -> {
			requireResource(resource, JOBS, "POST");
			Assert.hasLength(name, "The name of the job is required, in the path or as the parameter 'name'");
			String user = describeUser(securityContext);
			return switch (String.valueOf(action)) {
				case "run" -> this.delegate.runJob(name, user);
				case "cancel" -> this.delegate.cancelJob(name, user);
				case "pause" -> this.delegate.setPaused(name, true, user);
				case "resume" -> this.delegate.setPaused(name, false, user);
				default -> throw new IllegalArgumentException("'action' must be one of run, cancel, pause or resume");
			};
		});
	}

	/**
	 * Handles {@code POST /jobs/{name}}.
	 */
	@WriteOperation
	public WebEndpointResponse<Object> writeById(@Selector String resource, @Selector String id,
			@Nullable String action, SecurityContext securityContext) {
		return write(resource, id, action, securityContext);
	}

	/**
	 * Handles {@code DELETE /locks?key={key}}.
	 */
	@DeleteOperation
	public WebEndpointResponse<Object> delete(@Selector String resource, @Nullable String key,
			SecurityContext securityContext) {
		return respond(() -> {
			requireResource(resource, LOCKS, "DELETE");
			Assert.hasLength(key, "The key of the lock is required, in the path or as the parameter 'key'");
			return this.delegate.forceReleaseLock(key, describeUser(securityContext));
		});
	}

	/**
	 * Handles {@code DELETE /locks/{key}}.
	 */
	@DeleteOperation
	public WebEndpointResponse<Object> deleteById(@Selector String resource, @Selector String id,
			SecurityContext securityContext) {
		return delete(resource, id, securityContext);
	}

	private void requireResource(String resource, String expected, String method) {
		if (!LOCKS.equals(resource) && !JOBS.equals(resource) && !WORKERS.equals(resource)) {
			throw unknownResource(resource);
		}
		Assert.isTrue(resource.equals(expected), () -> "%s is only supported for %s".formatted(method, expected));
	}

	private ResourceNotFoundException unknownResource(String resource) {
		return new ResourceNotFoundException("Unknown resource '%s'. Use locks, jobs or workers".formatted(resource));
	}

	/**
	 * Parses the limit here because Actuator reports a failed conversion as a server
	 * error.
	 */
	private @Nullable Integer parseLimit(@Nullable String limit) {
		if (limit == null) {
			return null;
		}
		try {
			return Integer.valueOf(limit);
		}
		catch (NumberFormatException ex) {
			throw new IllegalArgumentException("'limit' must be an integer but was '%s'".formatted(limit), ex);
		}
	}

	private String describeUser(SecurityContext securityContext) {
		Principal principal = securityContext.getPrincipal();
		return (principal != null) ? "user '" + principal.getName() + "'" : "an unknown user";
	}

	private WebEndpointResponse<Object> respond(Supplier<OperationResponseBody> operation) {
		try {
			return new WebEndpointResponse<>(operation.get());
		}
		catch (IllegalArgumentException ex) {
			return error(ex, WebEndpointResponse.STATUS_BAD_REQUEST);
		}
		catch (ResourceNotFoundException ex) {
			return error(ex, WebEndpointResponse.STATUS_NOT_FOUND);
		}
		catch (IllegalStateException ex) {
			return error(ex, STATUS_CONFLICT);
		}
		catch (LockException ex) {
			return error(ex, WebEndpointResponse.STATUS_SERVICE_UNAVAILABLE);
		}
		catch (CompletionException ex) {
			Throwable cause = (ex.getCause() != null) ? ex.getCause() : ex;
			return error(cause, WebEndpointResponse.STATUS_SERVICE_UNAVAILABLE);
		}
	}

	private WebEndpointResponse<Object> error(Throwable failure, int status) {
		return new WebEndpointResponse<>(new ErrorDescriptor(String.valueOf(failure.getMessage())), status);
	}

}
