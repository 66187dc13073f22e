package io.dlock.sample.demo;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

import org.openqa.selenium.OutputType;
import org.openqa.selenium.TakesScreenshot;
import org.openqa.selenium.chrome.ChromeDriver;
import org.openqa.selenium.chrome.ChromeOptions;

/**
 * Headless Chromium. Tests that use it are skipped if it is not installed.
 */
final class Browser {

	private Browser() {
	}

	/**
	 * Starts a browser, which the caller must quit.
	 * @param options additional command-line options, such as
	 * {@code --window-size=400,800}
	 */
	static ChromeDriver start(String... options) {
		// Without an explicit path, Selenium tries to download a driver.
		System.setProperty("webdriver.chrome.driver", Programs.find("chromedriver").toString());
		ChromeOptions chrome = new ChromeOptions();
		chrome.addArguments("--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run",
				"--disable-background-networking", "--disable-component-update", "--disable-sync");
		chrome.addArguments(options);
		return new ChromeDriver(chrome);
	}

	/** Sets the viewport size in CSS pixels, with a device pixel ratio of 2. */
	static void setSize(ChromeDriver browser, int width, int height) {
		browser.executeCdpCommand("Emulation.setDeviceMetricsOverride",
				Map.of("width", width, "height", height, "deviceScaleFactor", 2, "mobile", false));
		browser.executeCdpCommand("Emulation.setScrollbarsHidden", Map.of("hidden", true));
	}

	/** Selects the {@code light} or {@code dark} color scheme and disables animations. */
	static void setColorScheme(ChromeDriver browser, String scheme) {
		browser.executeCdpCommand("Emulation.setEmulatedMedia",
				Map.of("features", List.of(Map.of("name", "prefers-color-scheme", "value", scheme),
						Map.of("name", "prefers-reduced-motion", "value", "reduce"))));
	}

	/** Saves a screenshot in {@code target/screenshots}. */
	static void screenshot(TakesScreenshot browser, String name) throws IOException {
		Path directory = Files.createDirectories(Path.of("target", "screenshots"));
		Files.write(directory.resolve(name + ".png"), browser.getScreenshotAs(OutputType.BYTES));
	}

}
