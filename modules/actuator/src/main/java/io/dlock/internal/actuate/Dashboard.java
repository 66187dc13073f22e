package io.dlock.internal.actuate;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Set;

import org.springframework.boot.actuate.endpoint.web.WebEndpointResponse;
import org.springframework.core.io.ClassPathResource;
import org.springframework.util.MimeType;
import org.springframework.util.StringUtils;
import org.springframework.web.util.HtmlUtils;

/**
 * Renders the dashboard page and provides its assets. The scripts and the stylesheet are
 * separate files so that the dashboard works under a strict
 * {@code Content-Security-Policy}.
 */
public final class Dashboard {

	public static final String MEDIA_TYPE = "text/html;charset=UTF-8";

	private static final Set<String> ASSETS = Set.of("dashboard.css", "dashboard.svg", "dashboard.js",
			"dashboard-actions.js", "dashboard-client.js", "dashboard-dom.js", "dashboard-executions.js",
			"dashboard-format.js", "dashboard-jobs.js", "dashboard-locks.js");

	private static final Map<String, String> MEDIA_TYPES_BY_EXTENSION = Map.of("css", "text/css", "svg",
			"image/svg+xml", "js", "text/javascript");

	/** Read up front because WebFlux renders the page on an event loop. */
	private final String template;

	/**
	 * Creates a dashboard.
	 * @param writable whether the endpoint's access level permits write operations
	 * @param path the path of the endpoint, relative to the base path of all endpoints
	 */
	public Dashboard(boolean writable, String path) {
		// Relative asset URLs also work behind a proxy. A browser resolves them by
		// replacing the last segment of the page's URL.
		String lastPathSegment = path.substring(path.lastIndexOf('/') + 1);
		this.template = read("dashboard.html").replace("{path}", HtmlUtils.htmlEscape(lastPathSegment))
			.replace("{writable}", Boolean.toString(writable));
	}

	public String render(Csrf csrf) {
		return this.template.replace("{csrf.parameter}", HtmlUtils.htmlEscape(csrf.parameterName()))
			.replace("{csrf.header}", HtmlUtils.htmlEscape(csrf.headerName()))
			.replace("{csrf.token}", HtmlUtils.htmlEscape(csrf.token()));
	}

	boolean isAsset(String name) {
		return ASSETS.contains(name);
	}

	WebEndpointResponse<Object> getAsset(String name) {
		String type = MEDIA_TYPES_BY_EXTENSION.get(StringUtils.getFilenameExtension(name));
		return new WebEndpointResponse<>(read(name), MimeType.valueOf(type + ";charset=UTF-8"));
	}

	private static String read(String name) {
		try {
			return new ClassPathResource(name, Dashboard.class).getContentAsString(StandardCharsets.UTF_8);
		}
		catch (IOException ex) {
			throw new UncheckedIOException("Failed to read dashboard resource '" + name + "'", ex);
		}
	}

	/**
	 * A CSRF token and the way in which the dashboard submits it.
	 *
	 * @param token the token, or empty without CSRF protection
	 * @param parameterName the query parameter to use, or empty
	 * @param headerName the header to use, or empty
	 */
	public record Csrf(String token, String parameterName, String headerName) {

		public static final Csrf NONE = new Csrf("", "", "");

		static Csrf asParameter(String name, String token) {
			return new Csrf(token, name, "");
		}

		public static Csrf asHeader(String name, String token) {
			return new Csrf(token, "", name);
		}

	}

}
