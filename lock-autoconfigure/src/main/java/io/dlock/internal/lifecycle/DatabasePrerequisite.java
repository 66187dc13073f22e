package io.dlock.internal.lifecycle;

import org.springframework.beans.factory.BeanCreationException;
import org.springframework.beans.factory.BeanCurrentlyInCreationException;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;

/**
 * Runs the application's database initializers, such as Flyway and Liquibase.
 *
 * @param beanFactory the factory that defines the initializers
 * @param dependentBean the name of a bean that depends on all of them
 */
public record DatabasePrerequisite(ConfigurableListableBeanFactory beanFactory,
		String dependentBean) implements StorePrerequisite {

	@Override
	public void prepare() {
		String[] initializers = this.beanFactory.getBeanDefinition(this.dependentBean).getDependsOn();
		if (initializers != null) {
			for (String initializer : initializers) {
				initialize(initializer);
			}
		}
	}

	private void initialize(String initializer) {
		try {
			this.beanFactory.getBean(initializer);
		}
		catch (BeanCreationException ex) {
			if (!ex.contains(BeanCurrentlyInCreationException.class)) {
				throw ex;
			}
			// With this cause, Spring Boot would report a dependency cycle instead.
			throw new IllegalStateException(("A lock was requested while database initializer '%s' was being created or"
					+ " running, but dlock's tables are only available afterwards. Acquire the lock in a bean that the"
					+ " initializer does not use. A migration needs no lock, because Flyway and Liquibase have their own")
				.formatted(initializer));
		}
	}

}
