package io.dlock.sample.demo;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

import io.dlock.sample.Browser;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.openqa.selenium.By;
import org.openqa.selenium.WebElement;
import org.openqa.selenium.chrome.ChromeDriver;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests the demo as its visitors see it. The screenshots in {@code docs/images} are from
 * here.
 */
@Tag("slow")
class DemoTests {

	private static final Duration TTL = Duration.ofSeconds(5);

	private static final Pattern ADDRESS = Pattern.compile("http://localhost:\\d+");

	private static Process launcher;

	private static ChromeDriver browser;

	@BeforeAll
	static void start(@TempDir Path folder) throws IOException {
		browser = Browser.start();
		Browser.setSize(browser, 1080, 800);
		Browser.setColorScheme(browser, "light");
		Path output = folder.resolve("output");
		ProcessBuilder builder = new ProcessBuilder(Path.of(System.getProperty("java.home"), "bin", "java").toString(),
				"-XX:TieredStopAtLevel=1", "-XX:MetaspaceSize=256m", "-XX:+UnlockDiagnosticVMOptions",
				"-XX:-BytecodeVerificationRemote", DemoLauncher.class.getName());
		builder.environment().put("CLASSPATH", System.getProperty("java.class.path"));
		launcher = builder.redirectErrorStream(true).redirectOutput(output.toFile()).start();
		await().atMost(Duration.ofMinutes(2)).until(() -> Files.readString(output).contains("Ctrl-C"));
		List<String> addresses = ADDRESS.matcher(Files.readString(output)).results().map(MatchResult::group).toList();
		assertThat(addresses).hasSize(3);
		browser.get(addresses.get(0));
		await().atMost(Duration.ofSeconds(30)).until(() -> instances("leads").size() == 1);
	}

	@AfterAll
	static void stop() {
		if (browser != null) {
			browser.quit();
			List<ProcessHandle> processes = launcher.descendants().toList();
			launcher.destroyForcibly();
			assertThat(processes).hasSize(3)
				.allSatisfy((process) -> assertThat(process.onExit()).succeedsWithin(30, TimeUnit.SECONDS));
		}
	}

	@Test
	void anotherInstanceTakesOverWhenTheLeaderIsKilledOrFrozen() throws IOException {
		String first = leader();
		click(first, "Kill");
		await().atMost(TTL.multipliedBy(3)).until(() -> !List.of("", first).contains(leader()));
		assertThat(instances("killed")).containsExactly(first);
		Browser.screenshot(browser, "demo-killed");

		String second = leader();
		click(second, "Freeze");
		await().atMost(TTL.multipliedBy(3)).until(() -> !List.of("", second).contains(leader()));
		await().atMost(Duration.ofSeconds(30)).until(() -> !browser.findElements(By.className("refused")).isEmpty());
		Browser.screenshot(browser, "demo-refused");
		assertThat(number("#with b")).isZero();

		await().atMost(Duration.ofMinutes(1)).until(() -> instances("killed").isEmpty());
	}

	@Test
	void invoicesAreSentTwiceOnlyWithoutDlock() throws IOException {
		WebElement dlock = browser.findElement(By.id("switch"));
		dlock.click();
		await().atMost(Duration.ofSeconds(30)).until(() -> number("#without b") > 3);
		dlock.click();
		int sentTwice = number("#without b");
		await().atMost(Duration.ofSeconds(30))
			.until(() -> browser.findElements(By.cssSelector("tr:first-child .sent, tr:nth-child(12)")).size() == 2);
		Browser.screenshot(browser, "demo");
		Browser.setColorScheme(browser, "dark");
		Browser.screenshot(browser, "demo-dark");
		Browser.setColorScheme(browser, "light");
		assertThat(number("#without b")).isBetween(sentTwice, sentTwice + 2);
		assertThat(number("#with b")).isZero();
	}

	@Test
	void anotherInstanceRepeatsTheReportOfAKilledOne() {
		awaitReport("(.+): .*written by .+");
		MatchResult report = awaitReport("(.+): (Instance \\d) writes it\\.");
		String killed = report.group(2);
		click(killed, "Kill");
		String repeated = Pattern.quote(report.group(1) + ": interrupted on " + killed) + ", ";
		String other = awaitReport(repeated + "(Instance \\d) writes it again\\.").group(1);
		assertThat(other).isNotEqualTo(killed);
		awaitReport(repeated + "written by " + other + "\\.");
		await().atMost(Duration.ofMinutes(1)).until(() -> instances("killed").isEmpty());
	}

	private static MatchResult awaitReport(String text) {
		Matcher matcher = Pattern.compile(text).matcher("");
		await().atMost(Duration.ofSeconds(45))
			.until(() -> matcher.reset(browser.findElement(By.id("report")).getText()).matches());
		return matcher.toMatchResult();
	}

	private static void click(String instance, String button) {
		browser.findElement(By.xpath("//th[strong='%s']/button[.='%s']".formatted(instance, button))).click();
	}

	/** Returns the name of the leader, or nothing while there is none. */
	private static String leader() {
		return String.join("", instances("leads"));
	}

	/** Returns the names of the instances in a state. */
	private static List<String> instances(String state) {
		return browser.findElements(By.cssSelector("th." + state + " strong"))
			.stream()
			.map(WebElement::getText)
			.toList();
	}

	private static int number(String selector) {
		return Integer.parseInt("0" + browser.findElement(By.cssSelector(selector)).getText());
	}

}
