package io.dlock.autoconfigure;

import io.dlock.Lease;
import io.dlock.LeaseDescription;
import io.dlock.LockRegistry;
import io.dlock.autoconfigure.DlockAutoConfigurationTests.Job;
import io.dlock.event.LockEvent;
import io.dlock.event.LockLostEvent;
import io.dlock.internal.job.scheduling.JobSchedulingConfigurer;
import io.dlock.internal.lifecycle.RegistryLifecycle;
import io.dlock.internal.store.LockStore;
import io.dlock.testing.application.TestApplication;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.context.event.EventListener;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link DlockAutoConfiguration} in a context hierarchy, using the in-memory
 * store.
 */
@ExtendWith(OutputCaptureExtension.class)
class ChildContextTests {

	@Test
	void childSharesParentRegistry() throws Exception {
		try (ConfigurableApplicationContext parent = run(Application.class, null)) {
			LockRegistry registry = parent.getBean(LockRegistry.class);
			awaitLeadership(registry);
			long token = registry.leases().iterator().next().fencingToken();
			try (Lease lease = registry.obtain("adm").acquire()) {
				try (ConfigurableApplicationContext child = run(Application.class, parent)) {
					assertThat(child.getBean(LockRegistry.class)).isSameAs(registry);
					assertThat(child.getBeansOfType(LockStore.class)).isEmpty();
					assertThat(child.getBeansOfType(RegistryLifecycle.class)).isEmpty();
				}
				assertThat(lease.isValid()).isTrue();
			}
			assertThat(registry.leases()).singleElement().returns(token, LeaseDescription::fencingToken);
		}
	}

	@Test
	void childJobsUseParentRegistry() throws Exception {
		try (ConfigurableApplicationContext parent = run(Application.class, null);
				ConfigurableApplicationContext child = run(Application.class, parent)) {
			for (ApplicationContext context : new ApplicationContext[] { parent, child }) {
				Job job = context.getBean(Job.class);
				assertThat(job.run()).contains("done");
				try (Lease lease = parent.getBean(LockRegistry.class).obtain("nightly").acquire()) {
					assertThat(job.run()).isEmpty();
				}
			}
			assertThat(child.getBeansOfType(JobSchedulingConfigurer.class)).hasSize(1);
		}
	}

	@Test
	void childWhenParentHasNoDlockCreatesRegistry() {
		try (ConfigurableApplicationContext parent = run(Plain.class, null);
				ConfigurableApplicationContext child = run(Application.class, parent)) {
			assertThat(child.getBean(Job.class).run()).contains("done");
			awaitLeadership(child.getBean(LockRegistry.class));
		}
	}

	/**
	 * The child's listeners would miss the events, and the elections would outlive it.
	 */
	@Test
	void childDoesNotJoinElectionsAndWarns(CapturedOutput output) {
		try (ConfigurableApplicationContext parent = run(Application.class, null);
				ConfigurableApplicationContext child = run(Application.class, parent,
						"dlock.leader-election.keys=child")) {
			LockRegistry registry = child.getBean(LockRegistry.class);
			awaitLeadership(registry);
			assertThat(registry.leases()).extracting(LeaseDescription::key).containsExactly("leader");
		}
		assertThat(output).containsOnlyOnce("ignores dlock.leader-election.keys [child]");
	}

	@ParameterizedTest
	@ValueSource(classes = { LossListener.class, ListenerBean.class })
	void listenerInChildIsReported(Class<?> listener, CapturedOutput output) {
		try (ConfigurableApplicationContext parent = run(Application.class, null)) {
			run(listener, parent).close();
		}
		assertThat(output).containsOnlyOnce("will not receive lock events");
	}

	@Test
	void listenerAndElectionOfParentAreNotReported(CapturedOutput output) {
		try (ConfigurableApplicationContext parent = run(LossListener.class, null)) {
			run(Application.class, parent).close();
		}
		assertThat(output).doesNotContain("Child context");
	}

	private static void awaitLeadership(LockRegistry registry) {
		Awaitility.await().until(() -> registry.leases().stream().anyMatch((lease) -> lease.key().equals("leader")));
	}

	private static ConfigurableApplicationContext run(Class<?> source, ConfigurableApplicationContext parent,
			String... properties) {
		SpringApplicationBuilder builder = TestApplication.builder(source)
			.properties("dlock.store=memory", "dlock.leader-election.keys=leader")
			.properties(properties);
		return ((parent != null) ? builder.parent(parent) : builder).run();
	}

	@Configuration(proxyBeanMethods = false)
	@ImportAutoConfiguration(DlockAutoConfiguration.class)
	@Import(Job.class)
	static class Application {

	}

	@Import(Application.class)
	static class LossListener {

		@EventListener
		void onLost(LockLostEvent event) {
		}

	}

	/** A child need not have dlock's auto-configuration to use its parent's registry. */
	static class ListenerBean implements ApplicationListener<LockEvent> {

		@Override
		public void onApplicationEvent(LockEvent event) {
		}

	}

	@Configuration(proxyBeanMethods = false)
	static class Plain {

	}

}
