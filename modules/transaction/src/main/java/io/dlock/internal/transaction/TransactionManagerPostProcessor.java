package io.dlock.internal.transaction;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.transaction.ConfigurableTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;

/**
 * Registers the binding with every transaction manager. Spring Boot applies listener
 * beans only to the managers that it auto-configures.
 */
public record TransactionManagerPostProcessor(
		ObjectProvider<SpringTransactionBinding> binding) implements BeanPostProcessor {

	@Override
	public Object postProcessAfterInitialization(Object bean, String beanName) {
		if (bean instanceof PlatformTransactionManager && bean instanceof ConfigurableTransactionManager manager) {
			this.binding.getObject().register(manager, beanName);
		}
		return bean;
	}

}
