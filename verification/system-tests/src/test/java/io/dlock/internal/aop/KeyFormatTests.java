package io.dlock.internal.aop;

import java.sql.Timestamp;
import java.time.Instant;
import java.time.LocalDate;
import java.time.OffsetDateTime;
import java.time.temporal.ChronoUnit;
import java.util.Date;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;

import io.dlock.Leadership;
import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.SingletonWorker;
import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import io.dlock.internal.core.DefaultInstanceId;
import io.dlock.testing.RedisServer;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.context.annotation.Bean;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Pins the keys and names that dlock derives from annotations, methods and arguments.
 * <strong>Do not change the expectations:</strong> a version with other keys would
 * neither exclude this one nor find its jobs.
 */
@Tag("slow")
class KeyFormatTests {

	@RegisterExtension
	final TestApplications applications = new TestApplications();

	private final RedisServer redis = this.applications.redis();

	@Test
	void defaultKeysConsistOfApplicationBeanAndMethod() {
		TestApplication application = start(Shop.class, "spring.application.name=My-Shop");
		Orders orders = application.bean(Orders.class);
		orders.place();
		orders.place("a", 1, new int[0], Map.entry(1, 2));
		orders.print();
		assertStoredKeys("My-Shop:orderService.place", "My-Shop:orderService.place(String,long,int[],Entry)",
				"My-Shop:orderService.print:permits", "My-Shop:orderService.export", "My-Shop:orderService.consume",
				"Invoices", "Reports");
		await().untilAsserted(() -> {
			assertThat(entries("My-Shop:orderService.export")).contains("My-Shop:orderService.export runs");
			assertThat(entries("Invoices")).contains("Invoices runs");
			assertThat(entries("Reports")).contains("My-Shop:orderService.report runs");
		});
	}

	@Test
	void defaultKeyOmitsMissingApplicationName() {
		start(Shop.class).bean(Orders.class).place();
		assertStoredKeys("orderService.place", "orderService.export", "orderService.consume", "Invoices", "Reports");
	}

	@Test
	void classReplacesGeneratedBeanName() {
		assertThat(new TargetBean("(inner bean)#4f2", Orders.class).stableName())
			.isEqualTo("io.dlock.internal.aop.KeyFormatTests$Orders");
	}

	@Test
	@SuppressWarnings("JavaUtilDate") // Applications pass dates as arguments.
	void argumentsAreConvertedToKeys() {
		Accounts accounts = start(Accounts.class).bean(Accounts.class);
		Instant time = Instant.parse("2026-12-22T02:00:00Z");
		List.of("Zürich 1", 'c', -1234567L, true, ChronoUnit.HALF_DAYS, new UUID(10, 11), LocalDate.of(2026, 1, 2),
				OffsetDateTime.parse("2026-12-22T10:00+01:00"), Date.from(time), Timestamp.from(time.plusNanos(5)))
			.forEach(accounts::lock);
		accounts.read(1);
		accounts.limit(2);
		assertStoredKeys("a:Zürich 1", "a:c", "a:-1234567", "a:true", "a:HALF_DAYS",
				"a:00000000-0000-000a-0000-00000000000b", "a:2026-01-02", "a:2026-12-22T09:00:00Z",
				"a:2026-12-22T02:00:00Z", "a:2026-12-22T02:00:00.000000005Z", "a:1", "a:2");
	}

	@Test
	void registryStoresKeysAsTheyAre() throws Exception {
		LockRegistry registry = start(Accounts.class).locks();
		registry.obtain("Lock").acquire().close();
		registry.acquireAll(this.applications.ttl(), "First", "Second").close();
		registry.obtainSemaphore("Semaphore", 2).acquire().close();
		registry.obtainReadWriteLock("Read").readLock().acquire().close();
		registry.obtainReadWriteLock("Write").writeLock().acquire().close();
		try (Leadership leadership = registry.joinElection("Election")) {
			await().until(leadership::isLeader);
		}
		assertStoredKeys("Lock", "First", "Second", "Semaphore", "Read", "Write", "Election");
	}

	@Test
	void waitingReaderHasNoLimit() {
		this.redis.cli("SET", "dlock:{report}", "app:web-2:7 1797904800000000", "PX", "600000");
		CompletableFuture<Lease> read = start(Accounts.class).locks()
			.obtainReadWriteLock("report")
			.readLock()
			.acquireAsync();
		await().untilAsserted(
				() -> assertThat(this.redis.cli("HVALS", "dlock:{report}:waiting")).matches("\\d+ \\d 2147483647.*"));
		read.cancel(false);
		this.redis.deleteLock("report");
	}

	/** Instances recognize another application by the IDs of holders and executions. */
	@Test
	void instanceIdNamesApplication() {
		assertThat(start(Accounts.class, "spring.application.name=shop").locks().instanceId())
			.matches("shop@[^@ ]+:" + ProcessHandle.current().pid() + "-\\w+");
		assertThat(DefaultInstanceId.applicationOf("shop@web-1:7-k3x")).isEqualTo("shop");
	}

	private TestApplication start(Class<?> configuration, String... properties) {
		return this.applications.run(configuration,
				this.applications.storeProperties(this.redis, properties).toArray(String[]::new));
	}

	/** A lock that has been granted leaves its token behind. */
	private void assertStoredKeys(String... expected) {
		await().untilAsserted(() -> assertThat(this.redis.cli("KEYS", "*:fence").lines())
			.map((key) -> key.replaceFirst("dlock:\\{(.*)}:fence", "$1"))
			.filteredOn((key) -> !key.endsWith("}available"))
			.containsExactlyInAnyOrder(expected));
	}

	private List<String> entries(String key) {
		return this.redis.cli("HKEYS", "dlock:{" + key + "}:job").lines().toList();
	}

	@EnableScheduling
	static class Shop {

		@Bean
		Orders orderService() {
			return new Orders();
		}

	}

	static class Orders {

		@WithLock
		void place() {
		}

		@WithLock
		void place(String customer, long amount, int[] items, Map.Entry<?, ?> option) {
		}

		@WithPermit(permits = "2")
		void print() {
		}

		@SingletonJob
		@Scheduled(fixedRateString = "P1D")
		void export() {
		}

		@SingletonJob("Invoices")
		@Scheduled(fixedRateString = "P1D")
		void invoice() {
		}

		@SingletonJob(key = "Reports")
		@Scheduled(fixedRateString = "P1D")
		void report() {
		}

		@SingletonWorker
		void consume() throws InterruptedException {
			new CountDownLatch(1).await();
		}

	}

	static class Accounts {

		@WithLock("a:#{#id}")
		void lock(Object id) {
		}

		@WithLock(key = "a:#{#id}", shared = true)
		void read(int id) {
		}

		@WithPermit(key = "a:#{#id}", permits = "2")
		void limit(int id) {
		}

	}

}
