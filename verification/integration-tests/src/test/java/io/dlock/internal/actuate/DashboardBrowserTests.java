package io.dlock.internal.actuate;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import java.util.stream.Stream;

import com.zaxxer.hikari.HikariDataSource;
import io.dlock.DistributedSemaphore;
import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.Permit;
import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.SingletonWorker;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.history.HistoryEntry.EventType;
import io.dlock.internal.job.operations.JobOperations;
import io.dlock.testing.Timing;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;
import org.openqa.selenium.Rectangle;

import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.security.config.Customizer;
import org.springframework.security.config.annotation.web.builders.HttpSecurity;
import org.springframework.security.config.annotation.web.configurers.CsrfConfigurer;
import org.springframework.security.web.SecurityFilterChain;

import static io.dlock.internal.actuate.EndpointTestApplication.LEAP_DAY;
import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for the content and the actions of the dashboard.
 */
@Tag("slow")
class DashboardBrowserTests extends DashboardTestSupport {

	private static final String MARKUP = "<img src=x onerror=\"document.title='broken'\"><b>bold</b>";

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
	void keyAndButtonHaveRoomOnNarrowScreen() {
		open();
		hold("monthlySettlementRun", "web-1");
		browser.executeCdpCommand("Emulation.setDeviceMetricsOverride",
				Map.of("width", 320, "height", 800, "deviceScaleFactor", 1, "mobile", false));
		try {
			awaitRows("monthlySettlementRun");
			Rectangle holder = browser.findElement(By.cssSelector("#locks .id")).getRect();
			Rectangle key = browser.findElement(By.cssSelector("#locks .key")).getRect();
			Rectangle button = browser.findElement(By.cssSelector("#locks button")).getRect();
			assertThat(key.height).as("height of a key on one line").isLessThan(holder.height * 3 / 2);
			assertThat(button.y).isGreaterThan(holder.y + holder.height);
		}
		finally {
			browser.executeCdpCommand("Emulation.clearDeviceMetricsOverride", Map.of());
		}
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
		click("button[aria-label='Cancel jobs.endless']:not(.dimmed)");
		confirm();
		await(() -> text("#jobs tr[data-key^='jobs.endless'] td").get(1)
			.matches("(?s)■ cancelled at .* by an unknown user.*"));
		assertThat(summaryOf("endless")).isEqualTo("no problems");
	}

	@Test
	void cancellingAndLostExecutionsAreShownAsPossiblyRunning() {
		open();
		long time = Instant.now().toEpochMilli();
		writeHistory("jobs.nightly",
				Stream.of(time + " " + time + " 500 CANCELLING 1 0 shop@web-1:1-abc Cancelled by ann"));
		await(() -> text("#jobs tr[data-key^='jobs.nightly'] td:nth-child(2)").stream()
			.anyMatch((run) -> run
				.matches("(?s)■ cancellation requested at .* on web-1, may still be running\\s+Cancelled by ann")));
		// The store records a lost execution as a cancellation without a duration.
		// It must be a later one, because the instance would restore the cancellation.
		long later = time + 1000;
		writeHistory("jobs.nightly", Stream.of(later + " " + later + " - CANCELLING 1 0 shop@web-1:1-abc "));
		await(() -> text("#jobs span.lost").equals(List.of("? outcome lost on web-1, may still be running")));
	}

	@Test
	void manualExecutionOfPausedJobSkipsNothing() {
		open(FrequentJob.class);
		DlockEndpoint endpoint = this.application.getBean(DlockEndpoint.class);
		click("button[aria-label='Pause frequent']");
		confirm();
		await(() -> endpoint.job("frequent").pause() != null);
		awaitRefreshes(2); // An execution that was claimed before the pause may still
							// start.
		await(() -> !endpoint.job("frequent").running());
		CountDownLatch end = new CountDownLatch(1);
		FrequentJob.END.set(end);
		click("button[aria-label='Run frequent']");
		confirm();
		await(() -> text("#locks td:nth-child(3)").stream().anyMatch((heldFor) -> heldFor.matches("([2-9]|\\d\\d) s")));
		end.countDown();
		String lastExecution = "#jobs tr[data-key='frequent'] td:nth-child(2)";
		await(() -> text(lastExecution).get(0).matches("(?s)✓ succeeded.*Started by.*"));
		assertThat(text(lastExecution).get(0)).doesNotContain("Skipped");
	}

	@Test
	void jobTableHasNoEmptyCells() throws IOException {
		open(AdditionalJobs.class);
		await(() -> text("#jobs td").size() == 8 * 5);
		assertThat(text("#jobs td:not(:last-child)")).doesNotContain("");
		screenshot("cells", 1280, 1300);
	}

	@Test
	void failedActionIsReportedUntilDismissedOrNextAction() throws Exception {
		open();
		this.applications.start("other", this.redis).hold("jobs.nightly");
		String failure = "Failed to run job 'jobs.nightly'. The lock of job 'jobs.nightly' is held by other";
		String run = "button[aria-label='Run jobs.nightly']";
		click(run);
		confirm();
		await(() -> text("#messages").get(0).contains(failure));
		awaitRefreshes(1);
		assertThat(text("#messages").get(0)).contains(failure);
		click("#dismiss");
		assertThat(text("#messages").get(0)).doesNotContain(failure);
		assertThat(text(run + ":focus")).hasSize(1);

		click(run);
		confirm();
		await(() -> text("#messages").get(0).contains(failure));
		click("button[aria-label='Pause jobs.nightly']");
		confirm();
		await(() -> !text("#messages").get(0).contains(failure));
	}

	@Test
	void searchFindsHoldersAndSurvivesReload() throws Exception {
		open();
		this.applications.start("web-7", this.redis).hold("imports");
		try (Lease local = this.application.getBean(LockRegistry.class).obtain("a&b #1").acquire()) {
			awaitRows("imports", local.key());
			browser.findElement(By.id("search")).sendKeys("WEB-7 ");
			awaitRows("imports");
			browser.navigate().refresh();
			awaitRows("imports");
			browser.findElement(By.id("search")).sendKeys(Keys.chord(Keys.CONTROL, "a"), local.key());
			browser.navigate().refresh();
			awaitRows(local.key());
			browser.findElement(By.id("search")).sendKeys(Keys.chord(Keys.CONTROL, "a"), Keys.BACK_SPACE);
			assertThat(browser.getCurrentUrl()).isEqualTo(url(port()));
		}
	}

	@Test
	void awaitedLocksNameCurrentHolderAndOmitClaimsOfJobs() {
		open();
		hold("imports", "web-1");
		hold("jobs.nightly", "web-1");
		CompletableFuture<Lease> waiter = this.application.getBean(LockRegistry.class).obtain("imports").acquireAsync();
		// A claim is only in flight for a millisecond.
		changeSnapshots("snapshot.instance.awaitedLocks.push({ key: 'jobs.nightly', kind: 'JOB', waiterCount: 1 })");
		awaitRefreshes(2);
		await(() -> text("#awaited-locks td").equals(List.of("imports", "web-1", "1", "1")));
		hold("imports", "web-2");
		await(() -> text("#awaited-locks td").equals(List.of("imports", "web-2", "1", "1")));
		browser.findElement(By.id("search")).sendKeys("web-1");
		await(() -> text("#awaited-locks td").isEmpty());
		waiter.cancel(true);
	}

	@Test
	void lockThatAnotherUserHasForceReleasedIsShownAsRevoked() {
		open();
		hold("imports", "web-1");
		this.application.getBean(DlockEndpoint.class).forceReleaseLock("imports", "another user");
		await(() -> text("#locks .expiring .warning").equals(List.of("revoked")));
		assertThat(text("#locks button")).isEmpty();
	}

	@Test
	void corruptLockDoesNotHideOtherLocks() {
		open();
		this.redis.cli("RPUSH", "dlock:{corrupt}", "x");
		hold("imports", "web-1");
		awaitRows("corrupt", "imports");
		assertThat(text("#locks-title")).containsExactly("Locks");
		this.redis.deleteLock("corrupt");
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

	/** Applies JavaScript statements to each {@code snapshot} that the page receives. */
	private void changeSnapshots(String statements) {
		browser.executeScript("""
				const original = window.fetch;
				window.fetch = async (url, options) => {
					const snapshot = await (await original(url, options)).json();
					if (url.includes('/dashboard?')) { %s }
					return Response.json(snapshot);
				};
				""".formatted(statements));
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
		await(() -> text("#no-locks").contains("No locks were found."));
		// Simulates a scan that reaches its deadline before it finds a lock.
		changeSnapshots("snapshot.locks.truncated = true");
		browser.findElement(By.id("search")).sendKeys("x");
		await(() -> browser.findElement(By.id("more-locks")).isDisplayed());
		assertThat(text("#no-locks, #locks-summary"))
			.noneMatch((text) -> text.matches(".*(held|matching|were found|was found).*"));
		browser.findElement(By.id("search")).sendKeys(Keys.BACK_SPACE);
		assertThat(text("#no-locks, #locks-summary"))
			.noneMatch((text) -> text.matches(".*(held|matching|were found|was found).*"));
	}

	@Test
	void searchInIncompleteListReportsFreeKeyAfterLookup() {
		open();
		// Truncates each scan, and never responds to the lookup of the key "xy".
		changeSnapshots("snapshot.locks.truncated = true; if (url.includes('key=xy')) await new Promise(() => {})");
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
			browser.findElement(By.id("search")).sendKeys(Keys.chord(Keys.CONTROL, "a"), other.key());
			awaitRows(other.key());
			assertThat(browser.getCurrentUrl()).endsWith("?key=invoices");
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

	@Test
	void jobsWorkersAndLocksWorkBehindLoginOnJdbcStore() throws Exception {
		openWithoutRedis(SecuredWorker.class, "dlock.store=jdbc", "dlock.command-timeout=5s", "dlock.ttl=1m");
		logIn();
		await(() -> text("#workers .local").equals(List.of("this instance")));
		assertThat(text("#store").get(0)).contains("JDBC");
		assertHasNoErrors();

		click("button[aria-label^='Run'][aria-label$='nightly']");
		confirm();
		await(() -> text("#jobs tr[data-key*='nightly'] td").get(1).contains("Started by user 'alice'"));
		click("button[aria-label^='Pause'][aria-label$='nightly']");
		confirm();
		await(() -> text("#jobs tr[data-key*='nightly'] td").get(3).contains("by user 'alice'"));
		try (Lease lease = this.application.getBean(LockRegistry.class).obtain("invoices").acquire()) {
			click("button[aria-label='Force release invoices']");
			confirm();
			await(() -> !lease.isValid());
		}
		screenshot("jdbc", 1280, 1300);
	}

	@Test
	void pageSaysThatActionIsPendingAndThatNoJobMatches() {
		open();
		browser.executeScript("""
				const send = fetch;
				const released = new Promise((resolve) => window.release = resolve);
				fetch = (url, options) => options.method === 'GET' ? send(url, options)
					: released.then(() => send(url, { ...options, signal: null }))""");
		click("button[aria-label='Pause jobs.nightly']");
		confirm();
		await(() -> text("#pending-actions").get(0).contains("pause job 'jobs.nightly'"));
		browser.executeScript("release()");
		await(() -> text("#pending-actions p").isEmpty() && text("#jobs .warning").contains("paused"));
		this.application.getBean(JobOperations.class).setPaused("jobs.nightly", false, "a test");

		assertThat(browser.findElement(By.id("no-jobs")).isDisplayed()).isFalse();
		browser.findElement(By.id("search")).click();
		browser.findElement(By.id("search")).sendKeys("no such job");
		await(() -> browser.findElement(By.id("no-jobs")).isDisplayed());
		assertThat(text("#jobs-summary")).containsExactly("");
	}

	private void logIn() {
		browser.findElement(By.name("username")).sendKeys("alice");
		browser.findElement(By.name("password")).sendKeys("secret");
		click("button[type=submit]");
	}

	private void logInAndRunJob() {
		logIn();
		await(() -> text("#store").contains("Redis at localhost:" + this.redis.port()));

		assertHasNoErrors();
		click("button[aria-label^='Run'][aria-label$='nightly']");
		confirm();
		await(() -> text("#jobs tr[data-key*='nightly'] td").get(1).contains("Started by user 'alice'"));
	}

	/** Expects the unmasked token in the header. */
	static class SinglePageApplication extends EndpointTestApplication {

		@Bean
		SecurityFilterChain security(HttpSecurity http) throws Exception {
			return http.authorizeHttpRequests((requests) -> requests.anyRequest().authenticated())
				.formLogin(Customizer.withDefaults())
				.csrf(CsrfConfigurer::spa)
				.build();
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

	static class FrequentJob extends Unsecured {

		private static final AtomicReference<CountDownLatch> END = new AtomicReference<>(new CountDownLatch(0));

		@SingletonJob(name = "frequent")
		@Scheduled(cron = "* * * * * *")
		void run() throws InterruptedException {
			END.get().await();
		}

	}

	static class SecuredWorker extends EndpointTestApplication {

		@Bean
		HikariDataSource dataSource() {
			HikariDataSource dataSource = new HikariDataSource();
			dataSource.setJdbcUrl("jdbc:h2:mem:dashboard");
			return dataSource;
		}

		@SingletonWorker("feed")
		void read() throws InterruptedException {
			new CountDownLatch(1).await();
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

}
