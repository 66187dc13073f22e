package io.dlock.internal.actuate;

import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

import com.jayway.jsonpath.JsonPath;
import io.dlock.DistributedSemaphore;
import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.Permit;
import io.dlock.internal.job.operations.JobOperations;
import io.dlock.testing.TcpProxy;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.openqa.selenium.By;
import org.openqa.selenium.WebElement;
import org.openqa.selenium.interactions.Actions;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that an open dashboard is current or says that it is not, and that a refresh does
 * not disturb the user.
 */
@Tag("slow")
class DashboardRefreshTests extends DashboardTestSupport {

	/** The time within which the page must show a change, or say that it is outdated. */
	private static final long MAX_AGE_MILLIS = 3000;

	@Test
	void pageAgreesWithEndpointWhileShortLocksChangeHands() throws Exception {
		open();
		LockRegistry other = this.applications.start("other", this.redis).locks();
		// For each lock and holder that the endpoint has reported, when that ceased to be
		// true.
		Map<String, Long> endTimes = new HashMap<>();
		Set<String> displayed = new HashSet<>();
		AtomicInteger round = new AtomicInteger();
		await(() -> {
			hold("invoices", "web-" + round.incrementAndGet());
			try (Lease lease = other.obtain("order:" + round).acquire()) {
				List<String> current = readLocksFromEndpoint();
				assertThat(current).contains(lease.key() + " other");
				endTimes.replaceAll((lock, end) -> Math.min(end, System.currentTimeMillis()));
				current.forEach((lock) -> endTimes.put(lock, Long.MAX_VALUE));
				long earliestEnd = System.currentTimeMillis() - MAX_AGE_MILLIS;
				List<String> rows = evaluateAfter(300,
						"""
								!document.querySelector('#alert').hidden ? [] : [...document.querySelectorAll('#locks tbody tr')]
									.map(({ cells }) => `${cells[0].innerText} ${cells[1].firstChild.innerText}`)""");
				assertThat(rows).allSatisfy((row) -> assertThat(endTimes.get(row)).as(row).isGreaterThan(earliestEnd));
				displayed.addAll(rows);
			}
			return displayed.stream().filter((row) -> row.startsWith("invoices")).count() >= 6
					&& displayed.stream().anyMatch((row) -> row.startsWith("order:"));
		});
	}

	/** Returns the key and the name of the holder of each lock. */
	private List<String> readLocksFromEndpoint() throws IOException {
		try (InputStream json = URI.create(url(port()) + "/locks").toURL().openStream()) {
			return JsonPath.<List<Map<String, Object>>>read(json, "locks")
				.stream()
				.map((lock) -> lock.get("key") + " " + String.valueOf(lock.get("instanceId")).replaceAll("-\\w+$", ""))
				.toList();
		}
	}

	@Test
	void rowsStayCurrentAndCheapWithManyLocks() throws Exception {
		this.redis.cli("EVAL", "for i = 1, 100000 do redis.call('SET', 'dlock:{order:' .. i .. '}', "
				+ "'web-1-abc:' .. i .. ' 7', 'PX', 600000) end", "0");
		open();
		await(() -> text("#locks .key").size() == 50);
		String key = text("#locks .key").get(0);
		this.redis.cli("CONFIG", "RESETSTAT");
		long start = System.nanoTime();
		hold(key, "web-2");
		// The lock is now the youngest, and remains listed until the next scan.
		assertThat(textAfterMaxAge("#locks tr[data-key='" + key + "']")).doesNotContain("web-1");
		long seconds = Duration.ofNanos(System.nanoTime() - start).toSeconds() + 2;
		assertThat(countCalls("scan")).isLessThanOrEqualTo(1 + seconds / 10);
		assertThat(countCalls("evalsha")).isLessThanOrEqualTo(60 * seconds + 500 * (1 + seconds / 10));
		await(() -> text("#locks-summary").get(0).matches("50 shown.* Scanned for new locks \\d+ s ago"));
		screenshot("many-locks", 1280, 1300);
		click("#more-locks");
		await(() -> text("#locks .key").size() == 500);

		DistributedSemaphore semaphore = this.applications.start("other", this.redis)
			.locks()
			.obtainSemaphore("model", 3);
		try (Permit first = semaphore.acquire()) {
			browser.get(url(port()) + "?key=model");
			try (Permit second = semaphore.acquire()) {
				await(() -> text("#locks tbody").get(0).contains("2 shared holders"));
				assertThat(second.isValid()).isTrue();
			}
			assertThat(textAfterMaxAge("#locks tbody")).doesNotContain("2 shared holders");
			assertThat(first.isValid()).isTrue();
		}
		this.redis.cli("EVAL", "for i = 1, 100000 do redis.call('DEL', 'dlock:{order:' .. i .. '}') end", "0");
	}

	private long countCalls(String command) {
		Matcher calls = Pattern.compile("cmdstat_" + command + ":calls=(\\d+)")
			.matcher(this.redis.cli("INFO", "commandstats"));
		return calls.find() ? Long.parseLong(calls.group(1)) : 0;
	}

	@Test
	void unresponsiveInstanceIsReportedWithTimeOfLastUpdate() throws Exception {
		open();
		TcpProxy proxy = this.applications.closeAfterTest(TcpProxy.to(port()));
		hold("invoices", "web-1");
		browser.get(url(proxy.port()));
		awaitRows("invoices");
		assertThat(text("#locks .renewed")).isEmpty();
		proxy.pause();
		Instant pausedAt = Instant.now();
		String alert = evaluateAfter(MAX_AGE_MILLIS, "document.querySelector('#alert').innerText");
		assertThat(alert).contains("The instance is not responding");
		// The page was loaded during this test, so its last update is at most a minute
		// old.
		List<String> earlierTimes = IntStream.range(0, 60)
			.mapToObj((seconds) -> DateTimeFormatter.ofPattern("HH:mm:ss", Locale.ROOT)
				.format(pausedAt.minusSeconds(seconds).atZone(ZoneId.systemDefault())))
			.toList();
		assertThat(alert).containsAnyOf(earlierTimes.toArray(String[]::new));
		assertThat(text("#jobs-summary, #store.available")).containsExactly("");
		String values = "document.querySelector('#locks').innerText + document.querySelector('.expiry i').getBoundingClientRect().width";
		String before = evaluateAfter(0, values);
		assertThat(this.<String>evaluateAfter(1200, values)).isEqualTo(before);
		screenshot("outdated", 1280, 900);
		proxy.resume();
		await(() -> text("#alert").contains("") && !text("#store.available").isEmpty());
	}

	@Test
	void unresponsiveStoreIsNotShownAsAvailable() throws Exception {
		open();
		hold("invoices", "web-1");
		awaitRows("invoices");
		this.redis.pause();
		try {
			assertThat(this.<String>evaluateAfter(MAX_AGE_MILLIS, "document.querySelector('#alert').innerText"))
				.isNotEmpty();
			assertThat(text("#store.available")).isEmpty();
			await(() -> text("#alert").get(0).contains("has been unavailable since")
					&& !text("#store.error").isEmpty());
			awaitRows();
			browser.executeScript(
					"window.undimmed = false; setInterval(() => undimmed ||= !document.querySelector('.stale'), 50)");
			awaitRefreshes(2);
			assertThat(browser.executeScript("return undimmed")).isEqualTo(false);
			screenshot("outage", 1280, 900);
		}
		finally {
			this.redis.resume();
		}
		awaitRows("invoices");
		await(() -> text("#alert").contains("") && !text("#store.available").isEmpty());
	}

	@Test
	void clickOpensDialogIfPageIsRefreshedWhileButtonIsPressed() {
		hold("first", "web-1");
		hold("second", "web-1");
		open();
		awaitRows("first", "second");
		pressDuring("Force release second", () -> {
			this.redis.deleteLock("first");
			await(() -> text("#locks tbody").get(0).lines().filter((line) -> line.contains("web-1")).count() == 1);
		});
		assertThat(text("dialog[open] h2")).containsExactly("Force-release lock 'second'?");
		click("dialog button");
		// The table of jobs grows and then shrinks above the button.
		for (boolean paused : List.of(true, false)) {
			pressDuring("Force release second", () -> {
				List.of("jobs.nightly", "jobs.endless")
					.forEach((job) -> this.application.getBean(JobOperations.class).setPaused(job, paused, "a test"));
				await(() -> text("#jobs .warning").size() == (paused ? 2 : 0));
			});
			assertThat(text("dialog[open] h2")).containsExactly("Force-release lock 'second'?");
			click("dialog button");
			await(() -> "".equals(browser.executeScript("return document.body.style.top")));
		}
		pressDuring("Pause jobs.endless", this::startEndlessJob);
		assertThat(text("dialog[open] h2")).containsExactly("Pause job 'jobs.endless'?");
		endpoint().cancelJob("jobs.endless", "a test");
	}

	private void pressDuring(String label, Runnable change) {
		new Actions(browser).clickAndHold(button(label)).perform();
		change.run();
		new Actions(browser).release().perform();
	}

	@Test
	void refreshKeepsKeyboardFocus() {
		hold("first", "web-1");
		hold("second", "web-1");
		open();
		new Actions(browser).moveToLocation(0, 0).perform();
		awaitRows("first", "second");
		assertKeepsFocus(button("Run jobs.endless"), this::startEndlessJob);
		assertKeepsFocus(browser.findElement(By.cssSelector("#jobs tr[data-key='jobs.endless'] i")), () -> {
			endpoint().cancelJob("jobs.endless", "a test");
			await(() -> !text("#jobs .history .cancelled").isEmpty());
		});
		assertKeepsFocus(button("Force release second"), () -> {
			hold("first", "web-2");
			await(() -> text("#locks .key").equals(List.of("second", "first")));
			this.redis.deleteLock("second");
			await(() -> !text("#locks tbody").get(0).contains("web-1"));
		});
		browser.findElement(By.id("search")).click();
		awaitRows("first");
	}

	private void assertKeepsFocus(WebElement element, Runnable change) {
		browser.executeScript(
				"arguments[0].focus(); window.blurred = false; arguments[0].onblur = () => blurred = true", element);
		change.run();
		assertThat(browser.switchTo().activeElement()).isEqualTo(element);
		assertThat(browser.executeScript("return blurred")).isEqualTo(false);
	}

	private void startEndlessJob() {
		endpoint().runJob("jobs.endless", "a test");
		await(() -> !text("#jobs .history .running").isEmpty());
	}

	private DlockEndpoint endpoint() {
		return this.application.getBean(DlockEndpoint.class);
	}

	private WebElement button(String label) {
		return browser.findElement(By.cssSelector("button[aria-label='" + label + "']"));
	}

	/**
	 * Returns an element's text, or an empty string if the page says that it is outdated.
	 */
	private String textAfterMaxAge(String selector) {
		return evaluateAfter(MAX_AGE_MILLIS, """
				document.querySelector('#alert').hidden ? document.querySelector("%s")?.innerText ?? '' : ''"""
			.formatted(selector));
	}

	/**
	 * Evaluates an expression in a timer of the page. Timers fire in order, so the page's
	 * own timers have their turn first, however busy the machine is.
	 */
	@SuppressWarnings({ "unchecked", "TypeParameterUnusedInFormals" })
	private <T> T evaluateAfter(long millis, String expression) {
		return (T) browser.executeAsyncScript("setTimeout(() => arguments[1](%s), arguments[0])".formatted(expression),
				millis);
	}

}
