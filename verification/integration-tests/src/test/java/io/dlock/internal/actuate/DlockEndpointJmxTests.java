package io.dlock.internal.actuate;

import java.lang.management.ManagementFactory;
import java.util.Map;

import javax.management.MBeanException;
import javax.management.MBeanOperationInfo;
import javax.management.MBeanServer;
import javax.management.ObjectName;

import io.dlock.internal.testsupport.InMemoryLocks;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for the {@link DlockEndpoint} over JMX.
 */
@Tag("slow")
class DlockEndpointJmxTests {

	private final MBeanServer server = ManagementFactory.getPlatformMBeanServer();

	@AutoClose
	private ConfigurableApplicationContext context;

	@Test
	void onlyReadOperationsAreExposedByDefault() throws Exception {
		start();
		assertThat(this.server.getMBeanInfo(objectName()).getOperations()).extracting(MBeanOperationInfo::getName)
			.containsExactlyInAnyOrder("instance", "locks", "lock", "jobs", "job", "workers");
	}

	@Test
	void operationsReturnDescriptorsAsMaps() throws Exception {
		start("management.endpoint.dlock.access=unrestricted");
		this.context.getBean(InMemoryLocks.class).holdElsewhere("a/b");
		assertThat(invoke("instance")).containsKey("startedAt");
		assertThat(invoke("lock", "a/b")).containsEntry("instanceId", "another-instance");
		assertThat(invoke("forceReleaseLock", "a/b")).containsEntry("key", "a/b");
		assertThat(invoke("pauseJob", "jobs.nightly")).containsEntry("paused", true);
		assertThatExceptionOfType(MBeanException.class).isThrownBy(() -> invoke("job", "other"))
			.withMessageContaining("does not exist");
	}

	private void start(String... properties) {
		this.context = new SpringApplicationBuilder(EndpointTestApplication.class).web(WebApplicationType.NONE)
			.properties("dlock.store=memory", "spring.jmx.enabled=true",
					"management.endpoints.jmx.exposure.include=dlock")
			.properties(properties)
			.run();
	}

	@SuppressWarnings("unchecked")
	private Map<String, Object> invoke(String operation, Object... arguments) throws Exception {
		return (Map<String, Object>) this.server.invoke(objectName(), operation, arguments, new String[0]);
	}

	private ObjectName objectName() throws Exception {
		return new ObjectName("org.springframework.boot:type=Endpoint,name=Dlock");
	}

}
