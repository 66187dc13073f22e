package io.dlock.sample.demo;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.Permit;
import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.SingletonWorker;
import io.lettuce.core.RedisClient;
import io.lettuce.core.api.sync.RedisCommands;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.openqa.selenium.By;
import org.openqa.selenium.chrome.ChromeDriver;

import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.scheduling.annotation.Scheduled;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests the dashboard of an application in which a nightly job has failed, and takes the
 * screenshots for {@code docs/images}.
 */
@Tag("slow")
@Tag("starters")
class DashboardTests {

	private final int port = FreePort.find();

	private Process redisServer;

	private ChromeDriver browser;

	@BeforeEach
	void start(@TempDir Path directory) throws IOException {
		this.redisServer = new ProcessBuilder("env", "LC_ALL=C", Programs.redisServer().toString(), "--bind",
				"127.0.0.1", "--port", Integer.toString(this.port), "--appendonly", "yes", "--dir",
				directory.toString())
			.redirectOutput(ProcessBuilder.Redirect.DISCARD)
			.start();
		this.browser = Browser.start();
		await().until(() -> !FreePort.isFree(this.port));
	}

	@AfterEach
	void stop() {
		if (this.redisServer != null) {
			this.redisServer.destroyForcibly().onExit().join();
		}
		if (this.browser != null) {
			this.browser.quit();
		}
	}

	@Test
	void showsFailedJobFirstAndHoldersOfSemaphore() throws Exception {
		try (RedisClient client = RedisClient.create("redis://127.0.0.1:" + this.port)) {
			RedisCommands<String, String> redis = client.connect().sync();
			insertHistory(redis, "invoices", 2, Duration.ofSeconds(48), null);
			insertHistory(redis, "bank-export", 3, Duration.ofSeconds(9),
					"java.net.ConnectException: Connection timed out");
			insertHistory(redis, "price-list", 4, Duration.ofMillis(2300), null);
		}
		try (ConfigurableApplicationContext shop = startInstance("web-1", EmptyApplication.class, Shop.class);
				ConfigurableApplicationContext other = startInstance("web-2", EmptyApplication.class);
				Lease order = shop.getBean(LockRegistry.class).obtain("order:4711").acquire()) {
			List<Permit> permits = Stream.of(shop, shop, other, other, other)
				.map(DashboardTests::acquirePermit)
				.toList();
			Browser.setSize(this.browser, 1240, 870);
			Browser.setColorScheme(this.browser, "light");
			this.browser.get("http://localhost:%s/actuator/dlock"
				.formatted(shop.getEnvironment().getProperty("local.server.port")));
			await().atMost(Duration.ofMinutes(1))
				.until(() -> this.browser.findElements(By.cssSelector("#jobs tr[data-key] i")).size() >= 30
						&& this.browser.findElement(By.id("locks")).getText().contains(order.key()));
			assertThat(this.browser.findElement(By.cssSelector("#jobs tr[data-key]")).getText()).contains("bank-export",
					"Connection timed out");
			await().atMost(Duration.ofMinutes(1))
				.untilAsserted(() -> assertThat(this.browser.findElement(By.id("locks")).getText())
					.contains("payment-provider", "5 of 5 permits", "2 on this instance", "3 on shop@web-2"));
			await().atMost(Duration.ofMinutes(1))
				.until(() -> this.browser.findElements(By.cssSelector("#locks .renewed")).size() == 3);
			Browser.screenshot(this.browser, "dashboard");
			Browser.setColorScheme(this.browser, "dark");
			Browser.screenshot(this.browser, "dashboard-dark");
			this.browser.findElement(By.id("search")).sendKeys("this instance");
			await().atMost(Duration.ofMinutes(1))
				.untilAsserted(() -> assertThat(this.browser.findElement(By.tagName("main")).getText())
					.contains("3 matching", order.key()));
			permits.forEach(Permit::close);
		}
	}

	private ConfigurableApplicationContext startInstance(String host, Class<?>... sources) {
		return new SpringApplicationBuilder(sources).run("--server.port=0", "--dlock.store=redis",
				"--dlock.port=" + this.port, "--dlock.ttl=10s", "--dlock.instance-id=shop@" + host,
				"--dlock.leader-election.keys=", "--spring.application.name=shop");
	}

	private static Permit acquirePermit(ConfigurableApplicationContext instance) {
		return instance.getBean(LockRegistry.class).obtainSemaphore("payment-provider", 5).acquireAsync().join();
	}

	/**
	 * Stores ten executions of a daily job, in dlock's internal format.
	 * @param hour the hour of the day at which the job runs, in UTC
	 * @param failure the exception of the latest execution, or {@code null} if it
	 * succeeded
	 */
	private static void insertHistory(RedisCommands<String, String> redis, String job, int hour, Duration duration,
			@Nullable String failure) {
		Instant latest = Instant.now()
			.minus(Duration.ofHours(hour))
			.truncatedTo(ChronoUnit.DAYS)
			.plus(Duration.ofHours(hour));
		List<String> executions = new ArrayList<>();
		for (int day = 0; day < 10; day++) {
			long scheduledTime = latest.minus(Duration.ofDays(day)).toEpochMilli();
			boolean failed = day == 0 && failure != null;
			executions.add("%s %s %s %s 1 0 shop@web-%s:1-abc %s".formatted(scheduledTime, scheduledTime + 12,
					duration.toMillis(), failed ? "FAILED" : "SUCCEEDED", 1 + (day + hour) % 3, failed ? failure : ""));
		}
		String key = "dlock:{" + job + "}:job";
		// Each value starts with the fencing token of its writer.
		redis.hset(key, job + " runs", "1000 " + String.join("\n", executions));
		redis.hset(key, "%s since cron 0 0 %s * * * UTC".formatted(job, hour), "1000 ");
	}

	static class Shop {

		@SingletonJob(name = "invoices")
		@Scheduled(cron = "0 0 2 * * *", zone = "UTC")
		void sendInvoices() {
		}

		@SingletonJob(name = "bank-export")
		@Scheduled(cron = "0 0 3 * * *", zone = "UTC")
		void exportPayments() {
		}

		@SingletonJob(name = "price-list")
		@Scheduled(cron = "0 0 4 * * *", zone = "UTC")
		void writePriceList() {
		}

		@SingletonWorker("order-import")
		void importOrders() throws InterruptedException {
			Thread.sleep(Long.MAX_VALUE);
		}

	}

}
