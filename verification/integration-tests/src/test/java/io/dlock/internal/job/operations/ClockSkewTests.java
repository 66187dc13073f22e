package io.dlock.internal.job.operations;

import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

import io.dlock.annotation.SingletonJob;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.history.ForwardingStore;
import io.dlock.internal.store.LockStore;
import io.dlock.test.TestLocks;
import io.dlock.testing.RedisServer;
import io.dlock.testing.ThreadPerTask;
import io.dlock.testing.application.TestScheduling;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.convert.ApplicationConversionService;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.scheduling.annotation.Scheduled;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests the warning about a store whose clock differs from that of the instance.
 */
@Tag("slow")
@ExtendWith(OutputCaptureExtension.class)
class ClockSkewTests {

	private static final Pattern TIME = Pattern.compile("(?<=\\()\\d{4}-[\\d-]+T[\\d:.]+Z");

	private final ApplicationContextRunner runner = new ApplicationContextRunner()
		.withInitializer((context) -> context.getBeanFactory()
			.setConversionService(ApplicationConversionService.getSharedInstance()))
		.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class))
		.withUserConfiguration(TestScheduling.class);

	private final ApplicationContextRunner jdbc = this.runner.withUserConfiguration(EmbeddedDatabase.class)
		.withPropertyValues("dlock.store=jdbc", "dlock.command-timeout=5s", "dlock.ttl=1m");

	private volatile Duration storeAhead = Duration.ZERO;

	private volatile Duration responseDelay = Duration.ZERO;

	@ParameterizedTest
	@ValueSource(ints = { 3, -3 })
	void pollWhenRedisClockDiffersWarnsOnce(int seconds, CapturedOutput output) {
		try (RedisServer server = RedisServer.start()) {
			assertWarnsOnce(this.runner.withPropertyValues("dlock.store=redis", "dlock.host=" + server.host(),
					"dlock.port=" + server.port()), seconds, output);
		}
	}

	@ParameterizedTest
	@ValueSource(ints = { 3, -3 })
	void pollWhenDatabaseClockDiffersWarnsOnce(int seconds, CapturedOutput output) {
		assertWarnsOnce(this.jdbc, seconds, output);
	}

	private void assertWarnsOnce(ApplicationContextRunner runner, int seconds, CapturedOutput output) {
		withAdjustableStore(runner).withBean(CronJobs.class).run((context) -> {
			poll(context);
			assertThat(warnings(output)).isEmpty();
			this.storeAhead = Duration.ofSeconds(seconds);
			await().untilAsserted(() -> {
				poll(context);
				assertThat(warnings(output)).isNotEmpty();
			});
			poll(context);
		});
		assertThat(warnings(output)).singleElement().asString().contains("WARN", "early or late", "Synchronize");
	}

	@Test
	void warningGivesBothTimes(CapturedOutput output) {
		this.storeAhead = Duration.ofHours(8);
		Instant before = Instant.now().minusMillis(1);
		withAdjustableStore(this.jdbc).withBean(CronJobs.class).run(ClockSkewTests::poll);
		Instant after = Instant.now();
		assertThat(TIME.matcher(warnings(output).get(0)).results().map((time) -> Instant.parse(time.group())))
			.satisfiesExactly(
					(store) -> assertThat(store).isBetween(before.plus(this.storeAhead), after.plus(this.storeAhead)),
					(instance) -> assertThat(instance).isBetween(before, after));
	}

	@Test
	void pollInParentAndChildContextWarnsOnce(CapturedOutput output) {
		this.storeAhead = Duration.ofHours(8);
		withAdjustableStore(this.jdbc).withBean(CronJobs.class).run((parent) -> {
			poll(parent);
			this.runner.withParent(parent).withBean("childJobs", CronJobs.class).run(ClockSkewTests::poll);
		});
		assertThat(warnings(output)).hasSize(1);
	}

	@ParameterizedTest
	@ValueSource(ints = { 1900, -1900 })
	void pollWhenSkewIsSmallDoesNotWarn(int millis, CapturedOutput output) {
		this.storeAhead = Duration.ofMillis(millis);
		withAdjustableStore(this.jdbc).withBean(CronJobs.class).run(ClockSkewTests::poll);
		assertThat(warnings(output)).isEmpty();
	}

	/**
	 * A process pause has the same effect. With either delay, the store's time is 2.4
	 * seconds from one end of the round trip.
	 */
	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void pollWhenRoundTripIsSlowDoesNotWarn(boolean slowRequest, CapturedOutput output) {
		this.responseDelay = Duration.ofMillis(600);
		// A late request reads a later time.
		this.storeAhead = slowRequest ? this.responseDelay.plusMillis(1800) : Duration.ofMillis(-1800);
		withAdjustableStore(this.jdbc).withBean(CronJobs.class).run(ClockSkewTests::poll);
		assertThat(warnings(output)).isEmpty();
	}

	@Test
	void pollWithoutCronJobDoesNotWarn(CapturedOutput output) {
		this.storeAhead = Duration.ofHours(8);
		withAdjustableStore(this.jdbc).withBean(FixedRateJob.class).run(ClockSkewTests::poll);
		assertThat(warnings(output)).isEmpty();
	}

	@Test
	void pollWhenApplicationHasOwnClockDoesNotWarn(CapturedOutput output) {
		this.jdbc.withBean(Clock.class, () -> Clock.offset(Clock.systemUTC(), Duration.ofHours(8)))
			.withPropertyValues("clock-ahead=8h")
			.withBean(CronJobs.class)
			.run(ClockSkewTests::poll);
		assertThat(warnings(output)).isEmpty();
	}

	@Test
	void pollAfterTestHasAdvancedClockDoesNotWarn(CapturedOutput output) {
		this.runner.withPropertyValues("dlock.store=memory").withBean(CronJobs.class).run((context) -> {
			context.getBean(TestLocks.class).advance(Duration.ofHours(8));
			poll(context);
		});
		assertThat(warnings(output)).isEmpty();
	}

	/** Polls until all jobs have been read from the store. */
	private static void poll(ApplicationContext context) {
		JobOperations jobs = context.getBean(JobOperations.class);
		await().untilAsserted(() -> assertThat(jobs.poll()).isNotEmpty().allMatch((job) -> job.executions() != null));
	}

	private static List<String> warnings(CapturedOutput output) {
		return output.toString().lines().filter((line) -> line.contains("store's clock")).toList();
	}

	private ApplicationContextRunner withAdjustableStore(ApplicationContextRunner runner) {
		return runner.withBean(BeanPostProcessor.class, () -> new BeanPostProcessor() {

			@Override
			public Object postProcessAfterInitialization(Object bean, String beanName) {
				return (bean instanceof LockStore store) ? new AdjustableStore(store) : bean;
			}

		});
	}

	/** Shifts the time that a real store reports, and delays the response. */
	private final class AdjustableStore extends ForwardingStore {

		AdjustableStore(LockStore store) {
			super(store);
		}

		@Override
		public CompletionStage<LockStatus> describe(String key) {
			Executor delayed = CompletableFuture.delayedExecutor(ClockSkewTests.this.responseDelay.toMillis(),
					TimeUnit.MILLISECONDS, ThreadPerTask.EXECUTOR);
			return super.describe(key).thenApplyAsync((lock) -> new LockStatus(lock.holder(), lock.waiters(),
					lock.metadata(), lock.time().plus(ClockSkewTests.this.storeAhead)), delayed);
		}

	}

	@Configuration(proxyBeanMethods = false)
	@ImportAutoConfiguration(DataSourceAutoConfiguration.class)
	static class EmbeddedDatabase {

	}

	static class CronJobs {

		@SingletonJob
		@Scheduled(cron = "@yearly", zone = "UTC")
		void report() {
		}

		@SingletonJob
		@Scheduled(cron = "@yearly", zone = "UTC")
		void archive() {
		}

	}

	static class FixedRateJob {

		@SingletonJob
		@Scheduled(fixedRateString = "1d", initialDelayString = "1d")
		void report() {
		}

	}

}
