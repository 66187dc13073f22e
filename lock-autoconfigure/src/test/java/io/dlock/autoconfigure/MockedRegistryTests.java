package io.dlock.autoconfigure;

import io.dlock.LockRegistry;
import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.SingletonWorker;
import io.dlock.annotation.WithLock;
import io.dlock.internal.worker.WorkerSupervisor;
import io.dlock.testing.TestApplication;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.actuate.autoconfigure.endpoint.EndpointAutoConfiguration;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.health.contributor.Status;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.ApplicationContext;
import org.springframework.test.context.bean.override.mockito.MockitoBean;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.mockito.Mockito.verify;

/**
 * Tests for an application whose registry is replaced by a mock.
 */
@SpringBootTest(classes = { TestApplication.Application.class, MockedRegistryTests.Worker.class },
		properties = { "dlock.store=memory", "dlock.leader-election.keys=adm",
				"management.endpoints.web.exposure.include=*" })
@ImportAutoConfiguration({ DlockHealthAutoConfiguration.class, DlockEndpointAutoConfiguration.class,
		EndpointAutoConfiguration.class })
class MockedRegistryTests {

	@MockitoBean
	private LockRegistry registry;

	@Test
	void applicationUsesMock(@Autowired ApplicationContext context) {
		assertThat(context.getBean(LockRegistry.class)).isSameAs(this.registry);
		verify(this.registry).joinElection("adm");
	}

	@Test
	void workersDoNotRun(@Autowired HealthIndicator health, @Autowired WorkerSupervisor workers) {
		assertThat(health.health().getStatus()).isEqualTo(Status.UNKNOWN);
		assertThat(workers.isRunning()).isFalse();
	}

	@Test
	void annotatedMethodsExplainHowToTestWithoutMock(@Autowired Worker bean) {
		assertThatIllegalStateException().isThrownBy(bean::job).withMessageContaining("dlock.store=memory");
		assertThatIllegalStateException().isThrownBy(bean::locked).withMessageContaining("dlock.store=memory");
	}

	static class Worker {

		@SingletonJob
		void job() {
		}

		@WithLock
		void locked() {
		}

		@SingletonWorker
		void run() {
		}

	}

}
