package io.dlock.test;

import java.util.concurrent.CountDownLatch;

import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.launcher.LauncherDiscoveryRequest;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;
import org.junit.platform.launcher.listeners.TestExecutionSummary.Failure;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.annotation.Configuration;
import org.springframework.test.annotation.DirtiesContext;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

/**
 * Tests for {@link TestLocksTestExecutionListener} in JUnit's parallel mode.
 */
@Tag("slow")
class ParallelExecutionTests {

	private static final CountDownLatch lockAcquired = new CountDownLatch(1);

	private static final CountDownLatch firstTestFinished = new CountDownLatch(1);

	@Test
	void locksAreResetOnlyAfterLastOfOverlappingTests() {
		LauncherDiscoveryRequest request = LauncherDiscoveryRequestBuilder.request()
			.selectors(selectClass(Overlapping.class))
			.configurationParameter("junit.jupiter.execution.parallel.enabled", "true")
			.configurationParameter("junit.jupiter.execution.parallel.mode.default", "concurrent")
			.configurationParameter("junit.jupiter.execution.parallel.config.strategy", "fixed")
			.configurationParameter("junit.jupiter.execution.parallel.config.fixed.parallelism", "4")
			.build();
		SummaryGeneratingListener results = new SummaryGeneratingListener();
		LauncherFactory.create().execute(request, results, new TestExecutionListener() {

			@Override
			public void executionFinished(TestIdentifier test, TestExecutionResult result) {
				firstTestFinished.countDown();
			}

		});
		assertThat(results.getSummary().getFailures()).extracting(Failure::getException).isEmpty();
		assertThat(results.getSummary().getTestsSucceededCount()).isEqualTo(2);
	}

	@SpringBootTest(classes = Application.class, properties = "dlock.store=memory")
	@DirtiesContext
	static class Overlapping {

		@Test
		void endsWhileOtherTestHoldsLock() throws InterruptedException {
			lockAcquired.await();
		}

		@Test
		void keepsLockWhenOtherTestEnds(@Autowired LockRegistry locks) throws InterruptedException {
			Lease lease = locks.obtain("order:42").tryAcquire().orElseThrow();
			lockAcquired.countDown();
			firstTestFinished.await();
			assertThat(lease.isValid()).isTrue();
		}

		@AfterAll
		static void locksHaveBeenReset(@Autowired LockRegistry locks) {
			assertThat(locks.holder("order:42")).isEmpty();
		}

	}

	@Configuration(proxyBeanMethods = false)
	@ImportAutoConfiguration(DlockAutoConfiguration.class)
	static class Application {

	}

}
