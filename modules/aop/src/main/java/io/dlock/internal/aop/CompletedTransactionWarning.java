package io.dlock.internal.aop;

import java.lang.reflect.Method;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

import org.aopalliance.intercept.MethodInvocation;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.aop.support.AopUtils;
import org.springframework.util.ClassUtils;

/**
 * Warns about a locked method that joins a completed transaction, as it does in an
 * {@code AFTER_COMMIT} listener. Its writes are either discarded or, when Spring restores
 * auto-commit, committed without a check of the lease. This class is thread-safe.
 */
public final class CompletedTransactionWarning {

	private static final Logger logger = LoggerFactory.getLogger(CompletedTransactionWarning.class);

	private final Set<String> checkedMethods = ConcurrentHashMap.newKeySet();

	/**
	 * Logs the warning once per method, if the method is declared to write in its
	 * caller's transaction.
	 * @param invocation a call of a locked method in a completed transaction
	 */
	public void report(MethodInvocation invocation) {
		Method method = invocation.getMethod();
		Object target = invocation.getThis();
		Class<?> beanClass = (target != null) ? AopUtils.getTargetClass(target) : method.getDeclaringClass();
		String name = ClassUtils.getQualifiedMethodName(method, beanClass);
		if (this.checkedMethods.add(name + List.of(method.getParameterTypes()))
				&& TransactionDetector.writesInCallerTransaction(method, beanClass)) {
			logger.warn("Locked method '{}' joined a transaction that had already completed, for example in an"
					+ " AFTER_COMMIT listener, so its writes may be lost, and are not fenced."
					+ " Use @Transactional(propagation = Propagation.REQUIRES_NEW)", name);
		}
	}

}
