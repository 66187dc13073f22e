package io.dlock.internal.actuate;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import io.dlock.testing.RedisServer;
import io.dlock.testing.application.TestApplications;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.openqa.selenium.By;
import org.openqa.selenium.Dimension;
import org.openqa.selenium.OutputType;
import org.openqa.selenium.chrome.ChromeDriver;
import org.openqa.selenium.chrome.ChromeOptions;
import org.openqa.selenium.logging.LogType;

import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.event.EventListener;
import org.springframework.security.config.annotation.web.builders.HttpSecurity;
import org.springframework.security.config.annotation.web.configurers.CsrfConfigurer;
import org.springframework.security.web.SecurityFilterChain;
import org.springframework.web.context.support.ServletRequestHandledEvent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

/**
 * Base class for tests of the dashboard in Chromium, served by an application with custom
 * Jackson settings. Screenshots are saved in {@code target/screenshots}.
 */
abstract class DashboardTestSupport {

	@AutoClose("quit")
	static ChromeDriver browser;

	@RegisterExtension
	final TestApplications applications = new TestApplications(Duration.ofSeconds(5), Duration.ofSeconds(2));

	final RedisServer redis = this.applications.redis();

	ConfigurableApplicationContext application;

	private final Set<String> foreignLocks = new HashSet<>();

	@BeforeAll
	static void startBrowser() {
		assumeTrue(
				Stream.of(System.getenv("PATH").split(File.pathSeparator))
					.anyMatch((folder) -> Files.isExecutable(Path.of(folder, "chromedriver"))),
				"chromedriver is not installed");
		ChromeOptions options = new ChromeOptions();
		options.addArguments("--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run",
				"--disable-background-networking", "--disable-component-update", "--disable-sync",
				"--window-size=1280,1300");
		browser = new ChromeDriver(options);
		// The dashboard formats dates and times in the browser's locale.
		browser.executeCdpCommand("Emulation.setLocaleOverride", Map.of("locale", "en-US"));
	}

	void open() {
		open(Unsecured.class);
	}

	void open(Class<?> configuration, String... properties) {
		openWithoutRedis(configuration,
				Stream
					.concat(Stream.of("dlock.host=localhost", "dlock.port=" + this.redis.port()), Stream.of(properties))
					.toArray(String[]::new));
	}

	void openWithoutRedis(Class<?> configuration, String... properties) {
		this.application = new SpringApplicationBuilder(configuration)
			.properties("server.port=0", "management.endpoints.web.exposure.include=dlock",
					"management.endpoint.dlock.access=unrestricted", "spring.security.user.name=alice",
					"spring.security.user.password=secret", "management.endpoints.web.base-path=/manage",
					"management.endpoints.web.path-mapping.dlock=ops/locks")
			.properties(EndpointTestApplication.jacksonProperties())
			.properties(properties)
			.run();
		browser.manage().logs().get(LogType.BROWSER); // Drains earlier entries
		browser.get(url(port()));
	}

	int port() {
		return this.application.getEnvironment().getRequiredProperty("local.server.port", Integer.class);
	}

	static String url(int port) {
		return "http://localhost:" + port + "/manage/ops/locks";
	}

	@AfterEach
	void close() {
		browser.get("about:blank");
		if (this.application != null) {
			this.application.close();
		}
		this.foreignLocks.forEach(this.redis::deleteLock);
	}

	/** The browser also logs each response with a status other than 2xx. */
	void assertHasNoErrors() {
		await(() -> !browser.findElements(By.cssSelector("#jobs button")).isEmpty());
		// Only the login page of Spring Security requests the default icon.
		assertThat(browser.manage().logs().get(LogType.BROWSER))
			.filteredOn((entry) -> !entry.getMessage().contains("/favicon.ico"))
			.isEmpty();
	}

	/** Gives a lock to an instance that is not running, for ten minutes. */
	void hold(String key, String instance) {
		this.foreignLocks.add(key);
		String token = Long.toString(System.currentTimeMillis() * 1000);
		this.redis.cli("SET", "dlock:{" + key + "}", instance + "-abc:1 " + token, "PX", "600000");
	}

	/** Waits until the page has received the given number of further snapshots. */
	void awaitRefreshes(int count) {
		browser.executeScript("performance.clearResourceTimings()");
		await(() -> (Boolean) browser.executeScript("""
				return performance.getEntriesByType('resource')
					.filter(({ name }) => name.includes('/dashboard?')).length >= arguments[0]
				""", count));
	}

	void writeHistory(String job, Stream<String> runs) {
		this.redis.cli("HSET", "dlock:{" + job + "}:job", job + " runs", "1 " + runs.collect(Collectors.joining("\n")));
	}

	static class Unsecured extends EndpointTestApplication {

		final Set<String> requestMethods = ConcurrentHashMap.newKeySet();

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

	void confirm() {
		click("#confirm");
	}

	void click(String selector) {
		await(() -> !browser.findElements(By.cssSelector(selector)).isEmpty());
		browser.findElement(By.cssSelector(selector)).click();
	}

	void awaitRows(String... keys) {
		await(() -> text("#locks .key").containsAll(List.of(keys)) && text("#locks .key").size() == keys.length);
	}

	@SuppressWarnings("unchecked")
	List<String> text(String selector) {
		return (List<String>) browser
			.executeScript("return [...document.querySelectorAll(arguments[0])].map((e) => e.innerText)", selector);
	}

	/** Polls slowly to leave CPU time for the browser. */
	static void await(Callable<Boolean> condition) {
		Awaitility.await().pollInterval(Duration.ofMillis(100)).until(condition);
	}

	void screenshot(String name, int width, int height) throws IOException {
		browser.manage().window().setSize(new Dimension(width, height));
		Path folder = Files.createDirectories(Path.of("target", "screenshots"));
		Files.write(folder.resolve(name + ".png"), browser.getScreenshotAs(OutputType.BYTES));
	}

}
