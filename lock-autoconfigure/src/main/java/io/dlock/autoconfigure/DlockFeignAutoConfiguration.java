package io.dlock.autoconfigure;

import java.util.List;

import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.beans.factory.support.BeanDefinitionBuilder;
import org.springframework.beans.factory.support.BeanDefinitionRegistry;
import org.springframework.beans.factory.support.BeanDefinitionRegistryPostProcessor;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingClass;

/**
 * Auto-configuration that restores OpenFeign's default encoders, even if dlock is
 * disabled. OpenFeign omits them because the Redis starter brings Spring Data, but their
 * replacements require {@code spring-boot-data-commons} (spring-cloud-openfeign#1323).
 *
 * @since 0.1.0
 */
@AutoConfiguration
@ConditionalOnClass(name = { DlockFeignAutoConfiguration.SPECIFICATION, RedisStoreConfiguration.STORE_CLASS })
@ConditionalOnMissingClass("org.springframework.boot.data.autoconfigure.web.DataWebProperties")
public final class DlockFeignAutoConfiguration implements BeanDefinitionRegistryPostProcessor {

	static final String SPECIFICATION = "org.springframework.cloud.openfeign.FeignClientSpecification";

	@Override
	public void postProcessBeanDefinitionRegistry(BeanDefinitionRegistry registry) {
		ListableBeanFactory beans = (ListableBeanFactory) registry;
		if (!beans.containsBean("dlockFeignSpecification")) {
			// Makes OpenFeign add this post-processor to the context of each client.
			registry.registerBeanDefinition("dlockFeignSpecification",
					BeanDefinitionBuilder.genericBeanDefinition(SPECIFICATION)
						.addConstructorArgValue("default.dlock")
						.addConstructorArgValue("default")
						.addConstructorArgValue(new Class<?>[] { getClass() })
						.getBeanDefinition());
		}
		// The second name is that of an @Import, for clients that are built manually.
		for (String configuration : List.of("feignClientsConfiguration",
				"org.springframework.cloud.openfeign.FeignClientsConfiguration")) {
			restore(registry, beans, configuration, "feignEncoder");
			restore(registry, beans, configuration, "feignQueryMapEncoder");
		}
	}

	/**
	 * Registers a skipped bean method, unless it is gone or its type has another bean.
	 */
	private static void restore(BeanDefinitionRegistry registry, ListableBeanFactory beans, String configuration,
			String method) {
		if (!registry.containsBeanDefinition(configuration) || beans.containsBean(method)) {
			return;
		}
		registry.registerBeanDefinition(method,
				BeanDefinitionBuilder.genericBeanDefinition()
					.setFactoryMethodOnBean(method, configuration)
					.setAutowireMode(AbstractBeanDefinition.AUTOWIRE_CONSTRUCTOR)
					.getBeanDefinition());
		Class<?> type = beans.getType(method);
		if (type == null || BeanFactoryUtils.beanNamesForTypeIncludingAncestors(beans, type, true, false).length > 1) {
			registry.removeBeanDefinition(method);
		}
	}

}
