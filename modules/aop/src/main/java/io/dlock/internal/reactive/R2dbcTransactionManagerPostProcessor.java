package io.dlock.internal.reactive;

import java.util.function.BooleanSupplier;

import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.r2dbc.connection.R2dbcTransactionManager;

/**
 * Lets dlock observe the connections of every R2DBC transaction manager. The settings are
 * read late, because a post-processor is created before the properties are bound.
 *
 * @param advisoryLocks whether commits are fenced
 * @param rejectLateLocks whether a late lock is rejected instead of logged
 * @param onFenced runs for each manager whose commits are fenced
 */
public record R2dbcTransactionManagerPostProcessor(BooleanSupplier advisoryLocks, BooleanSupplier rejectLateLocks,
		Runnable onFenced) implements BeanPostProcessor {

	@Override
	public Object postProcessAfterInitialization(Object bean, String beanName) {
		if (bean instanceof R2dbcTransactionManager manager && manager.getConnectionFactory() != null
				&& !(manager.getConnectionFactory() instanceof ObservedConnectionFactory)) {
			R2dbcFence fence = new R2dbcFence(beanName, this.advisoryLocks.getAsBoolean(),
					this.rejectLateLocks.getAsBoolean());
			manager.setConnectionFactory(new ObservedConnectionFactory(manager.getConnectionFactory(), fence));
			if (this.advisoryLocks.getAsBoolean()) {
				this.onFenced.run();
			}
		}
		return bean;
	}

}
