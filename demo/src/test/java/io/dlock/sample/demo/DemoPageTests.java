package io.dlock.sample.demo;

import java.util.List;
import java.util.Map;

import io.dlock.internal.actuate.DlockEndpoint;
import io.dlock.sample.SampleApplication;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.openqa.selenium.By;
import org.openqa.selenium.WebElement;
import org.openqa.selenium.chrome.ChromeDriver;

import org.springframework.boot.SpringApplication;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.core.simple.JdbcClient;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests the demo page without Redis. One instance stands in for all three.
 */
@Tag("slow")
@Tag("starters")
class DemoPageTests {

	private static final int PORT = FreePort.find();

	@AutoClose("quit")
	private static ChromeDriver browser;

	@AutoClose
	private static ConfigurableApplicationContext application;

	@BeforeAll
	static void start() {
		browser = Browser.start();
		application = SpringApplication.run(SampleApplication.class, "--server.port=" + PORT,
				"--demo.ports=" + PORT + "," + PORT + "," + PORT);
	}

	@BeforeEach
	void open() {
		Browser.setSize(browser, 1280, 1100);
		browser.get("http://localhost:" + PORT);
		await().until(() -> text("thead").contains("Leader"));
	}

	@Test
	void pageShowsBacklogAndSaysThatJobIsPaused() {
		DlockEndpoint endpoint = application.getBean(DlockEndpoint.class);
		endpoint.setPaused("billing-invoices", true, "a test");
		await().untilAsserted(() -> assertThat(text("body")).contains("billing-invoices is paused")
			.containsPattern("Invoices waiting: [1-9]"));
		endpoint.setPaused("billing-invoices", false, "a test");
		await()
			.untilAsserted(() -> assertThat(text("body")).doesNotContain("is paused").contains("Invoices waiting: 0"));
	}

	@Test
	void failoverMessageNamesLeaderThatIsElectedAfterFailover() {
		browser.executeScript("""
				window.elected = false;
				const original = fetch;
				fetch = async (url, options) => url.endsWith('/demo')
					? Response.json({ ...await (await original(url, options)).json(), leader: elected })
					: options.method === 'POST' ? new Response() : original(url, options);
				window.showRoles = (...roles) => renderRedis({ ready: true, servers: roles.map((role) => ({ role })) });
				document.querySelector('#redis').hidden = false;
				showRoles('MASTER', 'REPLICA', 'REPLICA')""");
		await().until(() -> !text("thead").contains("Leader"));
		browser.findElement(By.id("kill-master")).click();
		browser.executeScript("setInterval(() => showRoles('REPLICA', 'MASTER', 'REPLICA'), 100)");
		await().until(() -> text("#redis-message").endsWith("No instance is the leader yet."));
		assertThat(browser.findElement(By.id("kill-master")).isEnabled()).isTrue();
		browser.executeScript("elected = true");
		await().untilAsserted(() -> assertThat(text("#redis-message")).endsWith("won a new election."));
	}

	@Test
	void pendingPauseSurvivesReloadAndKeepsFocus() {
		JdbcClient jdbc = application.getBean(JdbcClient.class);
		WebElement pause = browser.findElement(By.cssSelector("[aria-label='Pause Instance 2']"));
		await().until(pause::isEnabled);
		browser.executeScript("arguments[0].focus()", pause);
		jdbc.sql("INSERT INTO demo_fault (instance, kind) VALUES ('instance-2', 'PAUSE')").update();
		try {
			await().until(() -> !pause.isEnabled());
			assertThat(browser.switchTo().activeElement().getText()).startsWith("Instance 2");
			assertThat(text("#message")).startsWith("Instance 2 is charging");
			open();
			await().until(() -> text("thead").contains("Pausing"));
			assertThat(browser.findElement(By.cssSelector("[aria-label='Kill Instance 2']")).isEnabled()).isFalse();
		}
		finally {
			jdbc.sql("DELETE FROM demo_fault").update();
		}
		await().until(() -> !text("thead").contains("Pausing") && !text("#message").contains("is charging"));
	}

	@Test
	void failedFirstRequestIsRetried() {
		String failOnce = "const real = fetch; window.down = true; fetch = (...all) => down ? Promise.reject(new TypeError()) : real(...all)";
		Map<String, Object> script = browser.executeCdpCommand("Page.addScriptToEvaluateOnNewDocument",
				Map.of("source", failOnce));
		browser.navigate().refresh();
		browser.executeCdpCommand("Page.removeScriptToEvaluateOnNewDocument", script);
		await().until(() -> text("#message").contains("Retrying"));
		assertThat(text("#duplicates-with b")).isEqualTo("?");
		assertThat(text("header")).doesNotContain("dlock enabled", "sent once");
		browser.executeScript("down = false");
		await().until(() -> text("thead").contains("Leader") && !text("#message").contains("Retrying"));
		assertThat(text("header")).contains("dlock enabled", "sent once");
	}

	@Test
	void pageThatOpensDuringFailoverReportsIt() {
		browser.executeScript("""
				window.showRoles = (...roles) => renderRedis({ ready: true, servers: roles.map((role) => ({ role })) });
				document.querySelector('#redis').hidden = false;
				showRoles('DOWN', 'REPLICA', 'REPLICA')""");
		assertThat(text("#redis-message")).startsWith("Server A is being replaced");
		browser.executeScript("setInterval(() => showRoles('REPLICA', 'MASTER', 'REPLICA'), 100)");
		await().untilAsserted(() -> assertThat(text("#redis-message")).startsWith("Server B became the master")
			.endsWith(" is the leader."));
	}

	@Test
	void instanceIsPausingOnlyUntilItHasPaused() {
		Object labels = browser.executeScript("""
				const [instance] = instances;
				setFault(instance, { kind: 'PAUSE', since: Date.now() });
				return ['unknown', 'follower', 'paused', 'follower'].map((state) => {
					instance.state = state;
					renderInstance(instance);
					return instance.status.firstChild.textContent;
				})""");
		assertThat(labels).isEqualTo(List.of("Connecting", "Pausing…", "Paused", "Follower"));
	}

	@Test
	void failoverMessageFollowsLateResponseAndFailoverFromAnotherPage() {
		browser.executeScript("""
				const original = fetch;
				fetch = (url, options) => options.method === 'POST'
					? Promise.reject(new DOMException('', 'TimeoutError')) : original(url, options);
				window.showRoles = (...roles) => renderRedis({ ready: true, servers: roles.map((role) => ({ role })) });
				document.querySelector('#redis').hidden = false;
				showRoles('MASTER', 'REPLICA', 'REPLICA')""");
		browser.findElement(By.id("failover")).click();
		await().until(() -> text("#redis-message").contains("not confirmed"));
		browser.executeScript("showRoles('REPLICA', 'MASTER', 'REPLICA')");
		assertThat(text("#redis-message")).matches("Server B became the master at [\\d:]+, after .*");
		browser.executeScript("showRoles('REPLICA', 'REPLICA', 'MASTER')");
		assertThat(text("#redis-message")).startsWith("Server C became the master at ");
	}

	@ParameterizedTest
	@ValueSource(ints = { 320, 360 })
	void nothingOverflowsOrBreaksInsideWordOnNarrowScreen(int width) {
		Browser.setSize(browser, width, 1800);
		Object faults = browser.executeScript(
				"""
						renderEventList(instances[0].lockEvents, [{ timestamp: 0, type: 'acquired', key: 'account:Bookshop', detail: '' }]);
						const faults = [...document.querySelectorAll('html, th, td')]
							.filter((element) => element.scrollWidth > element.clientWidth).map(({ innerText }) => innerText);
						const texts = document.createTreeWalker(document.querySelector('table'), NodeFilter.SHOW_TEXT);
						while (texts.nextNode()) {
							for (const { 0: word, index } of texts.currentNode.data.matchAll(/[a-z]+/gi)) {
								const range = new Range();
								range.setStart(texts.currentNode, index);
								range.setEnd(texts.currentNode, index + word.length);
								if (range.getClientRects().length > 1) {
									faults.push(word);
								}
							}
						}
						return faults""");
		assertThat(faults).isEqualTo(List.of());
	}

	private static String text(String selector) {
		return browser.findElement(By.cssSelector(selector)).getText();
	}

}
