package io.dlock.autoconfigure;

import io.dlock.Lease;
import io.dlock.LeaseDescription;
import io.dlock.LockRegistry;
import io.dlock.autoconfigure.DlockAutoConfigurationTests.Job;
import io.dlock.internal.schedule.JobSchedulingConfigurer;
import io.dlock.internal.store.LockStore;
import io.dlock.testing.TestApplication;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;

import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link DlockAutoConfiguration} in a context hierarchy, using the in-memory
 * store.
 */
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
	void childDoesNotJoinElections() {
		try (ConfigurableApplicationContext parent = run(Application.class, null);
				ConfigurableApplicationContext child = run(Application.class, parent,
						"dlock.leader-election.keys=child")) {
			LockRegistry registry = child.getBean(LockRegistry.class);
			awaitLeadership(registry);
			assertThat(registry.leases()).extracting(LeaseDescription::key).containsExactly("leader");
		}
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

	@Configuration(proxyBeanMethods = false)
	static class Plain {

	}

}
