package io.dlock.internal.lifecycle;

import java.util.Set;

import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.AbstractBeanDefinition;

/**
 * Hides dlock's internal beans from the application's aspects and post-processors, which
 * would fail to proxy a final class, or replace a bean that dlock injects by its class.
 * <p>
 * The beans are marked as synthetic, so Spring's own post-processors skip them too. They
 * cannot use {@code @PostConstruct} or {@code ApplicationContextAware}, for example, and
 * as listeners they run after the application's listeners of the same order.
 * <p>
 * Ahead-of-time processing generates proxy classes even for synthetic beans. Aspects on
 * listeners are common, so the classes of listeners are not final.
 */
public final class InternalBeansPostProcessor implements BeanFactoryPostProcessor {

	/** The beans that may be advised or decorated. Their classes must not be final. */
	private static final Set<String> ADVISABLE_BEANS = Set.of(RegistryLifecycle.REGISTRY, "dlockLockStore",
			"dlockLockProvider", "dlockEndpoint", "dlockEndpointWebExtension", "dlockEndpointJmxExtension");

	@Override
	public void postProcessBeanFactory(ConfigurableListableBeanFactory beanFactory) {
		ApplicationBeans beans = new ApplicationBeans(beanFactory);
		for (String name : beanFactory.getBeanDefinitionNames()) {
			if (beans.isDeclaredByDlock(name) && !ADVISABLE_BEANS.contains(name)
					&& beanFactory.getBeanDefinition(name) instanceof AbstractBeanDefinition definition) {
				definition.setSynthetic(true);
			}
		}
	}

}
