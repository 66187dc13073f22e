package io.dlock.internal.aop;

import java.lang.reflect.Method;

import io.dlock.StaleLockException;
import org.aopalliance.aop.Advice;
import org.jspecify.annotations.Nullable;

import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.annotation.AnnotationTransactionAttributeSource;
import org.springframework.transaction.interceptor.TransactionAttribute;
import org.springframework.transaction.interceptor.TransactionAttributeSource;
import org.springframework.transaction.interceptor.TransactionInterceptor;
import org.springframework.util.ClassUtils;

/**
 * Detects declarative transactions without requiring {@code spring-tx} on the class path.
 */
public final class TransactionDetector {

	private static final boolean SPRING_TX_PRESENT = ClassUtils
		.isPresent("org.springframework.transaction.annotation.AnnotationTransactionAttributeSource", null);

	private TransactionDetector() {
	}

	static boolean isTransactionAdvice(Advice advice) {
		return SPRING_TX_PRESENT && advice instanceof TransactionInterceptor;
	}

	static boolean isStaleLock(@Nullable Throwable failure) {
		return SPRING_TX_PRESENT && failure instanceof StaleLockException;
	}

	public static boolean isTransactional(Method method, Class<?> beanClass) {
		return SPRING_TX_PRESENT && Delegate.attributeSource.hasTransactionAttribute(method, beanClass);
	}

	/** Whether the method's propagation keeps it out of its caller's transaction. */
	static boolean runsOutsideCallerTransaction(Method method, Class<?> beanClass) {
		return SPRING_TX_PRESENT && Delegate.runsOutsideCallerTransaction(method, beanClass);
	}

	/** Only loaded if {@code spring-tx} is present. */
	private static final class Delegate {

		private static final TransactionAttributeSource attributeSource = new AnnotationTransactionAttributeSource(
				false);

		static boolean runsOutsideCallerTransaction(Method method, Class<?> beanClass) {
			TransactionAttribute attribute = attributeSource.getTransactionAttribute(method, beanClass);
			if (attribute == null) {
				return false;
			}
			int propagation = attribute.getPropagationBehavior();
			return propagation == TransactionDefinition.PROPAGATION_REQUIRES_NEW
					|| propagation == TransactionDefinition.PROPAGATION_NOT_SUPPORTED
					|| propagation == TransactionDefinition.PROPAGATION_NEVER;
		}

	}

}
