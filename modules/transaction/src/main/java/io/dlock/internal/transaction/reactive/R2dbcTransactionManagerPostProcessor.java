package io.dlock.internal.transaction.reactive;

import java.util.function.BooleanSupplier;

import io.dlock.internal.fence.GateHealth;
import io.dlock.internal.transaction.SpringTransactionBinding;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.r2dbc.connection.R2dbcTransactionManager;

/**
 * Lets dlock observe the connections of every R2DBC transaction manager. The settings are
 * read late, because a post-processor is created before the properties are bound.
 *
 * @param advisoryLocks whether commits are fenced
 */
public record R2dbcTransactionManagerPostProcessor(ObjectProvider<SpringTransactionBinding> binding,
		BooleanSupplier advisoryLocks) implements BeanPostProcessor {

	@Override
	public Object postProcessAfterInitialization(Object bean, String beanName) {
		if (bean instanceof R2dbcTransactionManager manager && manager.getConnectionFactory() != null
				&& !(manager.getConnectionFactory() instanceof ObservedConnectionFactory)) {
			GateHealth health = this.advisoryLocks.getAsBoolean() ? new GateHealth(beanName, GateHealth.DELAYED_COMMIT)
					: null;
			manager.setConnectionFactory(
					new ObservedConnectionFactory(manager.getConnectionFactory(), this.binding.getObject(), health));
			if (health != null) {
				this.binding.getObject().keepGatesBesideTables();
			}
		}
		return bean;
	}

}
