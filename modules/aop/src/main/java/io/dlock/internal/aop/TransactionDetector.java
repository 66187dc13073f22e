package io.dlock.internal.aop;

import java.lang.reflect.Method;

import io.dlock.StaleLockException;
import org.aopalliance.aop.Advice;
import org.jspecify.annotations.Nullable;

import org.springframework.transaction.NoTransactionException;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.annotation.AnnotationTransactionAttributeSource;
import org.springframework.transaction.interceptor.TransactionAspectSupport;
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

	/** Whether the method is declared to join its caller's transaction and may write. */
	static boolean writesInCallerTransaction(Method method, Class<?> beanClass) {
		return SPRING_TX_PRESENT && Delegate.writesInCallerTransaction(method, beanClass);
	}

	/** Whether the thread's innermost transactional method has joined a transaction. */
	static boolean hasJoinedTransaction() {
		return SPRING_TX_PRESENT && Delegate.hasJoinedTransaction();
	}

	/** Only loaded if {@code spring-tx} is present. */
	private static final class Delegate {

		private static final TransactionAttributeSource attributeSource = new AnnotationTransactionAttributeSource(
				false);

		static boolean writesInCallerTransaction(Method method, Class<?> beanClass) {
			TransactionAttribute attribute = attributeSource.getTransactionAttribute(method, beanClass);
			return attribute != null && !attribute.isReadOnly() && !runsOutsideCallerTransaction(method, beanClass);
		}

		static boolean hasJoinedTransaction() {
			try {
				TransactionStatus status = TransactionAspectSupport.currentTransactionStatus();
				return status.hasTransaction() && !status.isNewTransaction();
			}
			catch (NoTransactionException ex) {
				return false;
			}
		}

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
