package io.dlock.internal.transaction;

import org.mybatis.spring.SqlSessionHolder;

import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Clears the caches of the current thread's MyBatis sessions, as any write does. Within a
 * transaction, MyBatis would otherwise answer a query under a lock with the result that
 * it had before the lock. Requires MyBatis-Spring.
 */
final class MyBatisCaches {

	private MyBatisCaches() {
	}

	static void clear() {
		for (Object resource : TransactionSynchronizationManager.getResourceMap().values()) {
			if (resource instanceof SqlSessionHolder holder) {
				holder.getSqlSession().clearCache();
			}
		}
	}

}
