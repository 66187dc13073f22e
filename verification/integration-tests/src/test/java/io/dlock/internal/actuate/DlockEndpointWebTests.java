package io.dlock.internal.actuate;

import java.net.CookieManager;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

import io.dlock.DistributedSemaphore;
import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.Permit;
import io.dlock.internal.testsupport.InMemoryLocks;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.test.json.JsonContent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for the {@link DlockEndpoint} over HTTP, in applications with Spring Security and
 * custom Jackson settings.
 */
@Tag("slow")
@Tag("oldest")
class DlockEndpointWebTests {

	@Nested
	class Servlet extends Unrestricted {

		Servlet() {
			super(WebApplicationType.SERVLET);
		}

	}

	@Nested
	class Reactive extends Unrestricted {

		Reactive() {
			super(WebApplicationType.REACTIVE);
		}

	}

	@Nested
	class DefaultAccess extends WebApplication {

		DefaultAccess() {
			super(WebApplicationType.SERVLET);
		}

		@Test
		void writeOperationsAreNotAvailable() throws Exception {
			this.testLocks.holdElsewhere("invoices");
			assertThat(send("DELETE", "/locks/invoices").statusCode()).isEqualTo(405);
			assertThat(send("DELETE", "/locks?key=invoices").statusCode()).isEqualTo(405);
			assertThat(post("/jobs/jobs.nightly", "run").statusCode()).isEqualTo(405);
			assertThat(get("/locks/invoices")).extractingPath("instanceId").isEqualTo("another-instance");
			assertThat(getAs("", "text/html").body()).contains("name=\"writable\" content=\"false\"");
		}

	}

	abstract static class Unrestricted extends WebApplication {

		Unrestricted(WebApplicationType type) {
			super(type, "management.endpoint.dlock.access=unrestricted");
		}

		@Test
		void instanceIgnoresJacksonSettingsOfApplication() throws Exception {
			try (Lease lease = this.locks.obtain("orders").acquire()) {
				JsonContent instance = get("");
				assertThat(instance).extractingPath("instanceId").isEqualTo(this.locks.instanceId());
				assertThat(instance).extractingPath("startedAt").asString().matches("\\d{4}-.*Z");
				assertThat(instance).extractingPath("awaitedLocks").asArray().isEmpty();
				assertThat(instance).extractingPath("heldLocks[0].fencingToken").isEqualTo(lease.fencingToken());
				assertThat(instance).extractingPath("heldLocks[0].expiresIn").asString().startsWith("PT");
			}
		}

		@Test
		void semaphoreIsListedOnceWithItsHoldersAndWaiters() throws Exception {
			DistributedSemaphore semaphore = this.locks.obtainSemaphore("model", 2);
			List<CompletableFuture<? extends AutoCloseable>> waiters = new ArrayList<>();
			try (Permit first = semaphore.acquire(); Permit second = semaphore.acquire()) {
				waiters.addAll(List.of(semaphore.acquireAsync(), this.locks.obtain("model").acquireAsync(),
						semaphore.acquireAsync()));
				await().untilAsserted(
						() -> assertThat(get("/locks/model")).extractingPath("waiters").asArray().hasSize(3));
				assertThat(get("/locks")).extractingPath("locks[?(@.key == 'model')].sharedHolders")
					.isEqualTo(List.of(Map.of(this.locks.instanceId(), 2)));
				JsonContent instance = get("");
				assertThat(instance).extractingPath("heldLocks[*].kind")
					.asArray()
					.containsExactly("SEMAPHORE", "SEMAPHORE");
				assertThat(instance).extractingPath("heldLocks[*].limit").asArray().containsExactly(2, 2);
				assertThat(instance).extractingPath("awaitedLocks")
					.isEqualTo(List.of(Map.of("key", "model", "kind", "SEMAPHORE", "limit", 2, "holder", "shared",
							"position", 1, "waiterCount", 3)));
				assertThat(send("DELETE", "/locks/model").statusCode()).isEqualTo(200);
				await().until(() -> !first.isValid() && !second.isValid());
			}
			for (CompletableFuture<? extends AutoCloseable> waiter : waiters) {
				waiter.join().close();
			}
		}

		@Test
		void locksListsLocksOfAllInstancesUpToLimit() throws Exception {
			this.testLocks.holdElsewhere("invoices");
			try (Lease lease = this.locks.obtain("orders").acquire()) {
				assertThat(get("/locks")).extractingPath("locks[*].key").asArray().contains("invoices", lease.key());
				assertThat(get("/locks")).extractingPath("truncated").isEqualTo(false);
				assertThat(get("/locks?limit=1")).extractingPath("truncated").isEqualTo(true);
			}
		}

		@ParameterizedTest
		@ValueSource(strings = { "report.json", "order:42", "{tenant}:a b", "größe" })
		void lockIsAddressableByPath(String key) throws Exception {
			assertLockIsAddressable(key, "/locks/" + encode(key));
		}

		@ParameterizedTest
		@ValueSource(strings = { "tenant/{42}/a.b:c", "https://a//b/../", "a;b,c & 100%+\\" })
		void lockIsAddressableByParameter(String key) throws Exception {
			assertLockIsAddressable(key, "/locks?key=" + encode(key));
		}

		private void assertLockIsAddressable(String key, String path) throws Exception {
			assertThat(send("GET", path).statusCode()).isEqualTo(404);
			Lease lease = this.locks.obtain(key).acquire();
			assertThat(get(path)).extractingPath("key").isEqualTo(key);
			assertThat(get(path)).extractingPath("waiters").asArray().isEmpty();
			assertThat(json(send("DELETE", path))).extractingPath("instanceId").isEqualTo(this.locks.instanceId());
			await().until(() -> !lease.isValid());
			lease.close();
		}

		@Test
		void forceReleaseLogsUser(CapturedOutput output) throws Exception {
			this.testLocks.holdElsewhere("invoices");
			assertThat(send("DELETE", "/locks/invoices").statusCode()).isEqualTo(200);
			assertThat(output).contains("Lock 'invoices' held by another-instance was force-released by user 'alice'");
		}

		@Test
		void jobsListsJobsAndUnprotectedTasks() throws Exception {
			assertThat(get("/jobs")).extractingPath("jobs").asArray().hasSize(5);
			assertThat(get("/jobs")).extractingPath("unprotectedTasks")
				.asArray()
				.containsExactly(EndpointTestApplication.Jobs.class.getName() + ".unprotected");
			assertThat(get("/jobs/jobs.nightly")).extractingPath("nextExecution").asString().matches(".*-02-2.*Z");
			assertThat(get("/jobs/jobs.disabled")).extractingPath("scheduling").isEqualTo("NOT_SCHEDULED");
			assertThat(get("/workers")).extractingPath("workers").asArray().isEmpty();
		}

		@Test
		void runStartsJobAddressedByParameter() throws Exception {
			String path = "/jobs?name=" + encode("exports/{eu}.csv");
			assertThat(json(post(path, "run"))).extractingPath("instanceId").isEqualTo(this.locks.instanceId());
			awaitLatestStatus(path, "SUCCEEDED");
			assertThat(get(path)).extractingPath("executions[0].detail").asString().contains("user 'alice'");
		}

		@Test
		void runAndCancelDoNotAffectAnotherHolderOfLock() throws Exception {
			try (Lease lease = this.locks.obtain("jobs.nightly").acquire()) {
				assertThat(post("/jobs/jobs.nightly", "run").statusCode()).isEqualTo(409);
				assertThat(post("/jobs/jobs.nightly", "cancel").statusCode()).isEqualTo(409);
				assertThat(lease.isValid()).isTrue();
			}
		}

		@Test
		void cancelEndsRunningExecution() throws Exception {
			String path = "/jobs/jobs.endless";
			assertThat(post(path, "run").statusCode()).isEqualTo(200);
			assertThat(get(path)).extractingPath("running").isEqualTo(true);
			assertThat(json(post(path, "cancel"))).extractingPath("cancelled").isEqualTo(true);
			awaitLatestStatus(path, "CANCELLED");
			assertThat(get(path)).extractingPath("retryPending").isEqualTo(false);
		}

		@Test
		void pauseSuspendsScheduleUntilResumed() throws Exception {
			String path = "/jobs/jobs.nightly";
			assertThat(json(post(path, "pause"))).extractingPath("paused").isEqualTo(true);
			assertThat(get(path)).extractingPath("pause.by").isEqualTo("user 'alice'");
			assertThat(get(path)).doesNotHavePath("nextExecution");
			assertThat(json(post(path, "resume"))).extractingPath("paused").isEqualTo(false);
			assertThat(get(path)).doesNotHavePath("pause").hasPath("nextExecution");
		}

		@ParameterizedTest
		@CsvSource({ "GET, /other, 404, Unknown resource", "GET, /jobs/other, 404, does not exist",
				"DELETE, /locks/free, 404, is not held", "GET, /locks?limit=0, 400, limit",
				"GET, /locks?limit=many, 400, limit", "DELETE, /locks, 400, key", "DELETE, /locks/%7D, 400, key",
				"DELETE, /jobs/jobs.nightly, 400, only supported for locks" })
		void invalidRequestIsRejected(String method, String path, int status, String message) throws Exception {
			assertError(send(method, path), status, message);
		}

		@ParameterizedTest
		@CsvSource({ "/jobs/other, run, 404, does not exist", "/jobs, run, 400, name",
				"/jobs/jobs.nightly, start, 400, action", "/locks/jobs.nightly, run, 400, only supported for jobs",
				"/jobs/jobs.disabled, run, 409, not scheduled", "/jobs/jobs.invalidKey, pause, 409, key" })
		void invalidJobActionIsRejected(String path, String action, int status, String message) throws Exception {
			assertError(post(path, action), status, message);
		}

		@Test
		void operationsWhenStoreIsUnavailableReportOutage() throws Exception {
			this.testLocks.setAvailable(false);
			assertError(send("GET", "/locks"), 503, "simulated an outage");
			assertError(send("DELETE", "/locks/invoices"), 503, "unavailable");
			assertError(post("/jobs/jobs.endless", "cancel"), 503, "unavailable");
			assertThat(get("")).extractingPath("store.available").isEqualTo(false);
			assertThat(get("/jobs/jobs.nightly")).doesNotHavePath("executions");
		}

		@Test
		void deleteWithoutCsrfTokenIsDenied() throws Exception {
			this.testLocks.holdElsewhere("invoices");
			assertThat(exchange(request("/locks/invoices").DELETE()).statusCode()).isIn(401, 403);
		}

		@Test
		void browserReceivesDashboardAndAssets() throws Exception {
			HttpResponse<String> page = getAs("", "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8");
			assertThat(page.headers().firstValue("Content-Type")).hasValue("text/html;charset=UTF-8");
			assertThat(page.body()).startsWith("<!doctype html>").contains("name=\"writable\" content=\"true\"");
			assertThat(getAs("/dashboard.js", "*/*").headers().firstValue("Content-Type"))
				.hasValue("text/javascript;charset=UTF-8");
			assertThat(getAs("/dashboard.css", "text/css,*/*;q=0.1").body()).startsWith(":root");
		}

		private void awaitLatestStatus(String path, String status) {
			await().untilAsserted(() -> assertThat(get(path)).extractingPath("executions[0].status").isEqualTo(status));
		}

		private void assertError(HttpResponse<String> response, int status, String message) {
			assertThat(response.statusCode()).as(response.body()).isEqualTo(status);
			assertThat(new JsonContent(response.body())).extractingPath("message").asString().contains(message);
		}

		private String encode(String value) {
			return URLEncoder.encode(value, StandardCharsets.UTF_8).replace("+", "%20");
		}

	}

	/**
	 * Runs one application per test class, and submits the CSRF token as the dashboard
	 * does.
	 */
	@TestInstance(Lifecycle.PER_CLASS)
	@ExtendWith(OutputCaptureExtension.class)
	abstract static class WebApplication {

		private static final Pattern CSRF = Pattern
			.compile("name=\"csrf\" content=\"([^\"]+)\" data-parameter=\"([^\"]*)\" data-header=\"([^\"]*)\"");

		private final HttpClient client = HttpClient.newBuilder()
			.version(HttpClient.Version.HTTP_1_1)
			.cookieHandler(new CookieManager())
			.build();

		private final SpringApplicationBuilder builder;

		private ConfigurableApplicationContext context;

		LockRegistry locks;

		InMemoryLocks testLocks;

		WebApplication(WebApplicationType type, String... properties) {
			this.builder = new SpringApplicationBuilder(EndpointTestApplication.class).web(type)
				.properties("server.port=0", "dlock.store=memory", "management.endpoints.web.exposure.include=dlock",
						"spring.security.user.name=alice", "spring.security.user.password=secret")
				.properties(EndpointTestApplication.jacksonProperties())
				.properties(properties);
		}

		@BeforeAll
		void start() {
			this.context = this.builder.run();
			this.locks = this.context.getBean(LockRegistry.class);
			this.testLocks = this.context.getBean(InMemoryLocks.class);
		}

		@AfterEach
		void resetLocks() {
			this.testLocks.reset();
		}

		@AfterAll
		void stop() {
			this.context.close();
		}

		JsonContent get(String path) throws Exception {
			return json(getAs(path, "*/*"));
		}

		HttpResponse<String> getAs(String path, String accept) throws Exception {
			return exchange(request(path).header("Accept", accept));
		}

		HttpResponse<String> send(String method, String path) throws Exception {
			return exchange(requestWithCsrfToken(path).method(method, BodyPublishers.noBody()));
		}

		HttpResponse<String> post(String path, String action) throws Exception {
			return exchange(requestWithCsrfToken(path).header("Content-Type", "application/json")
				.POST(BodyPublishers.ofString("{\"action\": \"" + action + "\"}")));
		}

		JsonContent json(HttpResponse<String> response) {
			assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
			assertThat(response.headers().firstValue("Content-Type").orElseThrow()).contains("json");
			return new JsonContent(response.body());
		}

		private HttpRequest.Builder requestWithCsrfToken(String path) throws Exception {
			Matcher csrf = CSRF.matcher(getAs("", "text/html").body());
			assertThat(csrf.find()).as("CSRF token in the dashboard").isTrue();
			if (csrf.group(2).isEmpty()) {
				return request(path).header(csrf.group(3), csrf.group(1));
			}
			return request(path + (path.contains("?") ? "&" : "?") + csrf.group(2) + "=" + csrf.group(1));
		}

		HttpRequest.Builder request(String path) {
			String port = this.context.getEnvironment().getProperty("local.server.port");
			return HttpRequest.newBuilder(URI.create("http://localhost:" + port + "/actuator/dlock" + path))
				.header("Authorization", "Basic YWxpY2U6c2VjcmV0");
		}

		HttpResponse<String> exchange(HttpRequest.Builder request) throws Exception {
			return this.client.send(request.build(), BodyHandlers.ofString());
		}

	}

}
