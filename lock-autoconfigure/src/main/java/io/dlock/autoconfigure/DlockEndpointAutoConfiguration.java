package io.dlock.autoconfigure;

import io.dlock.internal.actuate.Dashboard;
import io.dlock.internal.actuate.DashboardEndpointWebExtension;
import io.dlock.internal.actuate.DlockEndpoint;
import io.dlock.internal.actuate.DlockEndpointJmxExtension;
import io.dlock.internal.actuate.ReactiveDashboardEndpointWebExtension;
import io.dlock.internal.job.operations.JobOperations;
import io.dlock.internal.lifecycle.LockEngine;
import io.dlock.internal.worker.WorkerSupervisor;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.actuate.autoconfigure.endpoint.condition.ConditionalOnAvailableEndpoint;
import org.springframework.boot.actuate.autoconfigure.endpoint.expose.EndpointExposure;
import org.springframework.boot.actuate.endpoint.Access;
import org.springframework.boot.actuate.endpoint.EndpointAccessResolver;
import org.springframework.boot.actuate.endpoint.EndpointId;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnWebApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.env.Environment;

/**
 * Auto-configuration for the {@code dlock} Actuator endpoint and its dashboard.
 *
 * @since 0.1.0
 */
@AutoConfiguration(after = DlockAutoConfiguration.class)
@ConditionalOnClass(ConditionalOnAvailableEndpoint.class)
@ConditionalOnAvailableEndpoint(DlockEndpoint.class)
@ConditionalOnBean(LockEngine.class)
@Conditional(OnDlockEnabledCondition.class)
public final class DlockEndpointAutoConfiguration {

	@Bean
	@ConditionalOnMissingBean
	DlockEndpoint dlockEndpoint(ObjectProvider<LockEngine> engine, JobOperations jobs, WorkerSupervisor workers) {
		return new DlockEndpoint(() -> engine.getObject().registry(), jobs, workers);
	}

	@Bean
	@ConditionalOnMissingBean
	@ConditionalOnAvailableEndpoint(exposure = EndpointExposure.JMX)
	DlockEndpointJmxExtension dlockEndpointJmxExtension(DlockEndpoint endpoint) {
		return new DlockEndpointJmxExtension(endpoint);
	}

	private static Dashboard createDashboard(EndpointAccessResolver accessResolver, Environment environment) {
		Access access = accessResolver.accessFor(EndpointId.of(DlockEndpoint.ID), Access.READ_ONLY);
		String path = environment.getProperty("management.endpoints.web.path-mapping.dlock", DlockEndpoint.ID);
		return new Dashboard(access == Access.UNRESTRICTED, path);
	}

	@Configuration(proxyBeanMethods = false)
	@ConditionalOnWebApplication(type = ConditionalOnWebApplication.Type.SERVLET)
	static class ServletConfiguration {

		@Bean
		@ConditionalOnMissingBean
		DashboardEndpointWebExtension dlockEndpointWebExtension(DlockEndpoint endpoint,
				EndpointAccessResolver accessResolver, Environment environment) {
			return new DashboardEndpointWebExtension(endpoint, createDashboard(accessResolver, environment));
		}

	}

	@Configuration(proxyBeanMethods = false)
	@ConditionalOnWebApplication(type = ConditionalOnWebApplication.Type.REACTIVE)
	static class ReactiveConfiguration {

		@Bean
		@ConditionalOnMissingBean
		ReactiveDashboardEndpointWebExtension dlockEndpointWebExtension(DlockEndpoint endpoint,
				EndpointAccessResolver accessResolver, Environment environment) {
			return new ReactiveDashboardEndpointWebExtension(endpoint, createDashboard(accessResolver, environment));
		}

	}

}
