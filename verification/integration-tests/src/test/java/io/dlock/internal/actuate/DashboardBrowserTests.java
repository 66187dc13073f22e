package io.dlock.internal.actuate;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

import io.dlock.DistributedSemaphore;
import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.Permit;
import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.SingletonWorker;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.history.HistoryEntry.EventType;
import io.dlock.testing.RedisServer;
import io.dlock.testing.Timing;
import io.dlock.testing.application.TestApplications;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.openqa.selenium.By;
import org.openqa.selenium.Dimension;
import org.openqa.selenium.Keys;
import org.openqa.selenium.OutputType;
import org.openqa.selenium.chrome.ChromeDriver;
import org.openqa.selenium.chrome.ChromeOptions;
import org.openqa.selenium.logging.LogType;

import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.event.EventListener;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.security.config.Customizer;
import org.springframework.security.config.annotation.web.builders.HttpSecurity;
import org.springframework.security.config.annotation.web.configurers.CsrfConfigurer;
import org.springframework.security.web.SecurityFilterChain;
import org.springframework.security.web.csrf.CookieCsrfTokenRepository;
import org.springframework.security.web.csrf.CsrfToken;
import org.springframework.security.web.csrf.CsrfTokenRequestHandler;
import org.springframework.security.web.csrf.XorCsrfTokenRequestAttributeHandler;
import org.springframework.web.context.support.ServletRequestHandledEvent;

import static io.dlock.internal.actuate.EndpointTestApplication.LEAP_DAY;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

/**
 * Tests for the dashboard in Chromium, served by an application with custom Jackson
 * settings. Screenshots are saved in {@code target/screenshots}.
 */
@Tag("slow")
class DashboardBrowserTests {

	private static final String MARKUP = "<img src=x onerror=\"document.title='broken'\"><b>bold</b>";

	@AutoClose("quit")
	private static ChromeDriver browser;

	@RegisterExtension
	final TestApplications applications = new TestApplications(Duration.ofSeconds(5));

	private final RedisServer redis = this.applications.redis();

	private ConfigurableApplicationContext application;

	@BeforeAll
	static void startBrowser() {
		assumeTrue(
				Stream.of(System.getenv("PATH").split(File.pathSeparator))
					.anyMatch((folder) -> Files.isExecutable(Path.of(folder, "chromedriver"))),
				"chromedriver is not installed");
		ChromeOptions options = new ChromeOptions();
		options.addArguments("--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run",
				"--disable-background-networking", "--disable-component-update", "--disable-sync");
		browser = new ChromeDriver(options);
		// The dashboard formats dates and times in the browser's locale.
		browser.executeCdpCommand("Emulation.setLocaleOverride", Map.of("locale", "en-US"));
	}

	private void open() {
		open(Unsecured.class);
	}

	private void open(Class<?> configuration, String... properties) {
		this.application = new SpringApplicationBuilder(configuration)
			.properties("server.port=0", "dlock.host=localhost", "dlock.port=" + this.redis.port(),
					"management.endpoints.web.exposure.include=dlock", "management.endpoint.dlock.access=unrestricted",
					"spring.security.user.name=alice", "spring.security.user.password=secret",
					"management.endpoints.web.base-path=/manage",
					"management.endpoints.web.path-mapping.dlock=ops/locks")
			.properties(EndpointTestApplication.jacksonProperties())
			.properties(properties)
			.run();
		browser.manage().logs().get(LogType.BROWSER); // Drains earlier entries
		browser.get("http://localhost:" + this.application.getEnvironment().getProperty("local.server.port")
				+ "/manage/ops/locks");
	}

	@AfterEach
	void close() {
		browser.get("about:blank");
		if (this.application != null) {
			this.application.close();
		}
	}

	@Test
	void forceReleaseHandsLockOfAnotherProcessToWaiter() throws Exception {
		open();
		LockRegistry locks = this.application.getBean(LockRegistry.class);
		awaitRows();
		assertHasNoErrors();
		assertThat(this.application.getBean(Unsecured.class).requestMethods).containsOnly("GET");
		this.applications.start("other", this.redis).hold("invoices");
		try (Lease markup = locks.obtain(MARKUP).acquire()) {
			awaitRows("invoices", markup.key());
			assertThat(browser.getTitle()).isEqualTo("Jobs and locks");
			assertThat(browser.findElements(By.cssSelector("img, b"))).isEmpty();
			screenshot("locks", 1280, 800);
			screenshot("locks-phone", 400, 800);
		}
		awaitRows("invoices");

		CompletableFuture<Lease> waiting = locks.obtain("invoices").acquireAsync();
		click("button[aria-label='Force release invoices']");
		screenshot("force-release", 1280, 800);
		assertThat(text("#confirmation-text").get(0)).contains("even if the holder has changed");
		assertThat(waiting).isNotDone();
		confirm();
		Lease next = Timing.await(waiting);
		this.applications.awaitEvent("other", EventType.LOST, "invoices");
		await(() -> text("#locks .local").contains("this instance"));
		next.close();
		awaitRows();
	}

	@Test
	void semaphoreHasOneRowWithHoldersOfEachInstance() throws Exception {
		open();
		DistributedSemaphore semaphore = this.application.getBean(LockRegistry.class).obtainSemaphore("model", 3);
		try (ConfigurableApplicationContext other = new SpringApplicationBuilder(DlockAutoConfiguration.class)
			.web(WebApplicationType.NONE)
			.run("--dlock.host=localhost", "--dlock.port=" + this.redis.port(), "--dlock.instance-id=web-2");
				Permit remote = other.getBean(LockRegistry.class).obtainSemaphore("model", 3).acquire();
				Permit first = semaphore.acquire();
				Permit second = semaphore.acquire()) {
			List<CompletableFuture<Permit>> waiters = Stream.generate(semaphore::acquireAsync).limit(20).toList();
			browser.navigate().refresh();
			await(() -> String.join("", text("#locks tbody tr")).contains("20 on 1 instance"));
			assertThat(text("#locks tbody tr")).singleElement()
				.asString()
				.contains("Semaphore: 3 of 3 permits", "2 on this instance", "1 on web-2", "oldest local permit");
			assertThat(browser.findElements(By.cssSelector("#awaited-locks tbody tr"))).hasSize(1);
			screenshot("semaphore", 1280, 1100);
			click("button[aria-label='Force release model']");
			assertThat(text("#confirmation-text").get(0)).contains("all holders");
			waiters.forEach((waiter) -> waiter.cancel(true));
			confirm();
			await(() -> Stream.of(remote, first, second).noneMatch(Permit::isValid));
		}
		awaitRows();
		assertHasNoErrors();
	}

	@Test
	void readLockIsNotShownAsSemaphore() throws Exception {
		open();
		try (Lease reader = this.application.getBean(LockRegistry.class)
			.obtainReadWriteLock("catalog")
			.readLock()
			.acquire()) {
			awaitRows(reader.key());
			assertThat(text("#locks tbody tr")).singleElement()
				.asString()
				.contains("1 shared holder", "continuously")
				.doesNotContain("permit");
		}
		assertHasNoErrors();
	}

	/** All locks that an instance retains for a minHold share one grant ID. */
	@Test
	void forceReleaseWhenLocksAreRetainedForMinHoldReleasesEachSeparately() {
		open();
		for (String key : List.of("a", "b")) {
			this.redis.cli("SET", "dlock:{" + key + "}", "web-1-abc:0 7", "PX", "60000");
		}
		awaitRows("a", "b");
		click("button[aria-label='Force release a']");
		confirm();
		awaitRows("b");
		click("button[aria-label='Force release b']");
		confirm();
		awaitRows();
	}

	@Test
	void cancelInterruptsRunningExecution() {
		open();
		click("button[aria-label='Run jobs.endless']");
		confirm();
		click("button[aria-label='Cancel jobs.endless']");
		confirm();
		await(() -> text("#jobs tr[data-key^='jobs.endless'] td").get(1)
			.matches("(?s)■ cancelled at .* by an unknown user.*"));
		assertThat(summaryOf("endless")).isEqualTo("no problems");
	}

	@Test
	void cancellingExecutionIsShownAsPossiblyRunning() {
		open();
		long time = Instant.now().toEpochMilli();
		writeHistory("jobs.nightly",
				Stream.of(time + " " + time + " 500 CANCELLING 1 0 shop@web-1:1-abc Cancelled by ann"));
		await(() -> text("#jobs tr[data-key^='jobs.nightly'] td:nth-child(2)").stream()
			.anyMatch((run) -> run
				.matches("(?s)■ cancellation requested at .* on web-1, may still be running\\s+Cancelled by ann")));
	}

	@Test
	void jobTableHasNoEmptyCells() throws IOException {
		open(AdditionalJobs.class);
		await(() -> text("#jobs td").size() == 8 * 5);
		assertThat(text("#jobs td:not(:last-child)")).doesNotContain("");
		screenshot("cells", 1280, 1300);
	}

	@Test
	void failedActionIsReportedUntilNextAction() throws Exception {
		open();
		this.applications.start("other", this.redis).hold("jobs.nightly");
		click("button[aria-label='Run jobs.nightly']");
		confirm();
		await(() -> text("#alert").get(0).startsWith("The job was not started. "));
		browser.executeAsyncScript("state.refreshing = false; state.forcedScans = 1; refresh().then(arguments[0])");
		assertThat(text("#alert").get(0)).startsWith("The job was not started. ");
		click("button[aria-label='Pause jobs.nightly']");
		confirm();
		await(() -> text("#alert").get(0).isEmpty());
	}

	/** The retry is due in more than a minute. */
	@Test
	void cancelDropsPendingRetries() throws IOException {
		open();
		long time = Instant.now().toEpochMilli();
		writeHistory("jobs.endless", Stream.of(time + " " + time + " 60000 FAILED 1 0 shop@web-1:1-abc no paper"));
		click("button[aria-label='Cancel jobs.endless']");
		screenshot("cancel", 1280, 800);
		confirm();
		await(() -> text("#jobs tr[data-key^='jobs.endless'] td").get(1)
			.matches("(?s)✕ abandoned at .*no paper.* by an unknown user.*"));
	}

	@Test
	void forceReleaseAndCancelAreIndependentWhenOtherCodeHoldsLockOfJob() throws Exception {
		open();
		LockRegistry locks = this.application.getBean(LockRegistry.class);
		DlockEndpoint endpoint = this.application.getBean(DlockEndpoint.class);
		long time = Instant.now().toEpochMilli();
		writeHistory("jobs.endless", Stream.of(time + " " + time + " 60000 FAILED 1 0 shop@web-1:1-abc no paper"));
		try (Lease lease = locks.obtain("jobs.endless").acquire()) {
			click("button[aria-label='Force release jobs.endless']");
			confirm();
			await(() -> !lease.isValid());
		}
		assertThat(endpoint.job("jobs.endless").retryPending()).isTrue();
		try (Lease lease = locks.obtain("jobs.endless").acquire()) {
			click("button[aria-label='Cancel jobs.endless']");
			confirm();
			await(() -> text("#jobs .history .abandoned").size() == 1);
			assertThat(lease.isValid()).isTrue();
		}
	}

	@Test
	void actionsAreHiddenWhenAccessIsReadOnly() {
		open(Unsecured.class, "management.endpoints.access.max-permitted=read-only");
		await(() -> !text("#jobs td").isEmpty());
		assertThat(text("td button")).isEmpty();
	}

	@Test
	void actionsWorkWithCsrfTokenOnWebFlux() {
		open(EndpointTestApplication.class, "spring.main.web-application-type=reactive");
		logInAndRunJob();
	}

	@Test
	void pauseAndResumeUpdateNextExecution() throws IOException {
		open();
		click("button[aria-label='Pause jobs.nightly']");
		confirm();
		String next = "#jobs tr[data-key^='jobs.nightly'] td:nth-child(4)";
		await(() -> text(next).get(0).matches("(?s)paused\\s+since \\d\\d:\\d\\d by an unknown user"));
		assertThat(text("#jobs-summary").get(0)).endsWith(", 1 paused");
		screenshot("paused", 1280, 800);
		click("button[aria-label='Resume jobs.nightly']");
		confirm();
		await(() -> text(next).get(0).startsWith("Feb 29"));
	}

	@Test
	void historyDescribesOutcomeOfEachExecution() throws IOException {
		open();
		long time = Instant.now().minus(Duration.ofDays(3)).toEpochMilli();
		List<String> runs = List.of("SUCCEEDED 1 2 shop@web-1:1-abc ", "SUCCEEDED 2 0 shop@web-2:718-abc ",
				"FAILED 1 0 shop@web-2:719-abc no paper", "INTERRUPTED 1 0 shop@web-1:1-abc ");
		long[] times = { time + 3_000, time + 2_000, time + 2_000, time + 1_000 };
		writeHistory("jobs.nightly",
				IntStream.range(0, runs.size()).mapToObj((i) -> times[i] + " " + times[i] + " 500 " + runs.get(i)));
		String row = "#jobs tr[data-key^='jobs.nightly'] ";
		await(() -> text(row + "i").size() == runs.size());
		assertThat(text(row + "td").get(1)).matches(
				"(?s)✓ succeeded at .* \\d\\d:\\d\\d:\\d\\d on web-1, took 500.ms\\s+Skipped 2 scheduled executions while running");
		assertThat(labels(row)).satisfiesExactly((last) -> assertThat(last).contains("Skipped 2 scheduled executions"),
				(retry) -> assertThat(retry).contains("on web-2:718, took 500\u00a0ms, attempt 2"),
				(failure) -> assertThat(failure).contains("on web-2:719, retried on web-2:718\nno paper"),
				(interrupted) -> assertThat(interrupted).startsWith("interrupted at ").doesNotContain("retried"));
		screenshot("jobs", 1280, 800);
		assertThat(summaryOf("nightly")).isEqualTo("no problems");

		writeHistory("jobs.nightly", Stream.of(time + " " + time + " 500 FAILED 1 0 shop@web-1:1-abc no paper"));
		await(() -> text("#jobs-summary").contains("1 job failing"));

		// The longest history: 13 failed executions, ten of them manual, and a success.
		List<String> longest = ("FAILED 0\n".repeat(10) + "FAILED 1\n".repeat(3) + "SUCCEEDED 1").lines().toList();
		writeHistory("jobs.nightly", IntStream.range(0, longest.size())
			.mapToObj((i) -> (time - i) + " " + (time - i) + " 0 " + longest.get(i) + " 0 shop@web-1:1-abc "));
		await(() -> text(row + "i").size() == longest.size());
		assertThat(labels(row)).last().asString().startsWith("succeeded at ");
	}

	/** Searches for a job and returns the summary of the results. */
	private String summaryOf(String name) {
		browser.findElement(By.id("search")).sendKeys(name);
		return text("#jobs-summary").get(0);
	}

	private void writeHistory(String job, Stream<String> runs) {
		this.redis.cli("HSET", "dlock:{" + job + "}:job", job + " runs", "1 " + runs.collect(Collectors.joining("\n")));
	}

	private List<String> labels(String row) {
		return browser.findElements(By.cssSelector(row + "i"))
			.stream()
			.map((icon) -> icon.getDomAttribute("aria-label"))
			.toList();
	}

	@Test
	void workerTableShowsInstanceAndLastFailure() throws IOException {
		open(Workers.class);
		await(() -> text("#workers td:nth-child(2) .error").equals(List.of("no instance"))
				&& text("#workers small").equals(List.of("java.lang.IllegalStateException: no feed")));
		await(() -> text("#jobs-summary").get(0).contains("1 worker failing"));
		await(() -> text("#workers .local").equals(List.of("this instance")));
		screenshot("workers", 1280, 800);
	}

	@Test
	void lockTableNamesJobThatHoldsLock() throws IOException {
		open(AdditionalJobs.class);
		click("button[aria-label='Run daily-upload-summary']");
		confirm();
		await(() -> text("#locks small").equals(List.of("Job 'daily-upload-summary'")));
		screenshot("names", 1280, 1300);
		browser.findElement(By.id("search")).sendKeys("upload-summary");
		assertThat(text("#locks .key")).containsExactly("reports");
		AdditionalJobs.END.countDown();
	}

	@Test
	void incompleteListDoesNotClaimThatNoLockIsHeld() {
		open();
		await(() -> text("#no-locks").contains("No locks are held."));
		// Simulates a scan that reaches its deadline before it finds a lock.
		browser.executeScript("""
				const original = window.fetch;
				window.fetch = async (url, options) => url.includes('/locks?limit=')
					? Response.json({ locks: [], truncated: true }) : original(url, options);
				""");
		browser.findElement(By.id("search")).sendKeys("x");
		await(() -> browser.findElement(By.id("more-locks")).isDisplayed());
		assertThat(text("#no-locks, #locks-summary")).noneMatch((text) -> text.contains("held"));
		browser.findElement(By.id("search")).sendKeys(Keys.BACK_SPACE);
		assertThat(text("#no-locks, #locks-summary")).noneMatch((text) -> text.contains("held"));
	}

	@Test
	void searchInIncompleteListReportsFreeKeyAfterLookup() {
		open();
		// Truncates each scan, and never responds to the lookup of the key "xy".
		browser.executeScript("""
				const original = window.fetch;
				window.fetch = async (url, options) => url.includes('/locks?limit=')
					? Response.json({ locks: [], truncated: true })
					: url.includes('key=xy') ? new Promise(() => {}) : original(url, options);
				""");
		browser.findElement(By.id("search")).sendKeys("x");
		await(() -> text("#no-locks").toString().contains("No exact match"));
		browser.findElement(By.id("search")).sendKeys("y");
		assertThat(text("#no-locks")).singleElement().asString().startsWith("Searching");
	}

	@Test
	void keyParameterFiltersLocks() throws Exception {
		open();
		this.applications.start("other", this.redis).hold("imports");
		try (Lease other = this.application.getBean(LockRegistry.class).obtain("invoices").acquire()) {
			browser.get(browser.getCurrentUrl().replace("//", "//alice:secret@") + "?key=imports");
			awaitRows("imports");
			assertThat(other.isValid()).isTrue();
		}
	}

	@ParameterizedTest
	@ValueSource(classes = { EndpointTestApplication.class, SinglePageApplication.class })
	void actionsWorkWithCsrfTokenUntilSessionExpires(Class<?> configuration) {
		open(configuration);
		logInAndRunJob();
		browser.manage().deleteAllCookies();
		await(() -> text("#alert").get(0).contains("session has expired"));
	}

	private void logInAndRunJob() {
		browser.findElement(By.name("username")).sendKeys("alice");
		browser.findElement(By.name("password")).sendKeys("secret");
		click("button[type=submit]");
		await(() -> text("#store").contains("Redis at localhost:" + this.redis.port()));

		assertHasNoErrors();
		click("button[aria-label^='Run'][aria-label$='nightly']");
		confirm();
		await(() -> text("#jobs tr[data-key*='nightly'] td").get(1).contains("Started by user 'alice'"));
	}

	/** The browser also logs each response with a status other than 2xx. */
	private void assertHasNoErrors() {
		await(() -> !browser.findElements(By.cssSelector("#jobs button")).isEmpty());
		// Only the login page of Spring Security requests the default icon.
		assertThat(browser.manage().logs().get(LogType.BROWSER))
			.filteredOn((entry) -> !entry.getMessage().contains("/favicon.ico"))
			.isEmpty();
	}

	/**
	 * Expects the unmasked token in the header, like {@code csrf.spa()}, which is not
	 * available in Spring Boot 3.5.
	 */
	static class SinglePageApplication extends EndpointTestApplication {

		@Bean
		SecurityFilterChain security(HttpSecurity http) throws Exception {
			return http.authorizeHttpRequests((requests) -> requests.anyRequest().authenticated())
				.formLogin(Customizer.withDefaults())
				.csrf((csrf) -> csrf.csrfTokenRepository(CookieCsrfTokenRepository.withHttpOnlyFalse())
					.csrfTokenRequestHandler(new UnmaskedHeaderHandler(new XorCsrfTokenRequestAttributeHandler())))
				.build();
		}

	}

	private record UnmaskedHeaderHandler(CsrfTokenRequestHandler masked) implements CsrfTokenRequestHandler {

		@Override
		public void handle(HttpServletRequest request, HttpServletResponse response, Supplier<CsrfToken> token) {
			this.masked.handle(request, response, token);
		}

		@Override
		public @Nullable String resolveCsrfTokenValue(HttpServletRequest request, CsrfToken token) {
			String header = request.getHeader(token.getHeaderName());
			return (header != null) ? header : this.masked.resolveCsrfTokenValue(request, token);
		}

	}

	static class AdditionalJobs extends Unsecured {

		private static final CountDownLatch END = new CountDownLatch(1);

		@SingletonJob(key = "reports", name = "daily-upload-summary")
		@Scheduled(cron = LEAP_DAY)
		void sendSummary() throws InterruptedException {
			END.await();
		}

		@SingletonJob
		@Scheduled(cron = LEAP_DAY)
		void sendRemindersForInvoicesThatAreOverdue() {
		}

		@SingletonJob
		void sendOne() {
		}

	}

	static class Workers extends Unsecured {

		@SingletonWorker("failing")
		void fail() {
			throw new IllegalStateException("no feed");
		}

		@SingletonWorker("polling")
		void poll() {
		}

	}

	static class Unsecured extends EndpointTestApplication {

		private final Set<String> requestMethods = ConcurrentHashMap.newKeySet();

		@Bean
		SecurityFilterChain permitAll(HttpSecurity http) throws Exception {
			return http.csrf(CsrfConfigurer::disable)
				.headers((headers) -> headers
					.contentSecurityPolicy((policy) -> policy.policyDirectives("default-src 'self'")))
				.build();
		}

		@EventListener
		void onRequest(ServletRequestHandledEvent event) {
			this.requestMethods.add(event.getMethod());
		}

	}

	private void confirm() {
		click("#confirm");
	}

	private void click(String selector) {
		await(() -> !browser.findElements(By.cssSelector(selector)).isEmpty());
		browser.findElement(By.cssSelector(selector)).click();
	}

	private void awaitRows(String... keys) {
		await(() -> text("#locks .key").containsAll(List.of(keys)) && text("#locks .key").size() == keys.length);
	}

	@SuppressWarnings("unchecked")
	private List<String> text(String selector) {
		return (List<String>) browser
			.executeScript("return [...document.querySelectorAll(arguments[0])].map((e) => e.innerText)", selector);
	}

	/** Polls slowly to leave CPU time for the browser. */
	private static void await(Callable<Boolean> condition) {
		Awaitility.await().pollInterval(Duration.ofMillis(100)).until(condition);
	}

	private void screenshot(String name, int width, int height) throws IOException {
		browser.manage().window().setSize(new Dimension(width, height));
		Path folder = Files.createDirectories(Path.of("target", "screenshots"));
		Files.write(folder.resolve(name + ".png"), browser.getScreenshotAs(OutputType.BYTES));
	}

}
