package io.dlock.internal.transaction;

import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Set;

import org.jspecify.annotations.Nullable;

import org.springframework.aop.Advisor;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.core.PriorityOrdered;
import org.springframework.transaction.annotation.AnnotationTransactionAttributeSource;
import org.springframework.transaction.interceptor.TransactionInterceptor;

/**
 * Adds the {@link StoppedCallRollbackRule} to the defaults of {@code @Transactional}.
 * <p>
 * It has priority, because Spring creates the attribute source, and caches its results,
 * while it is still creating the ordinary post-processors.
 */
public final class RollbackRulePostProcessor implements BeanPostProcessor, PriorityOrdered {

	/** Many proxies can share one source. */
	private final Set<AnnotationTransactionAttributeSource> processed = Collections
		.synchronizedSet(Collections.newSetFromMap(new IdentityHashMap<>()));

	@Override
	public Object postProcessAfterInitialization(Object bean, String beanName) {
		addRuleTo(bean);
		// Each Spring Data repository has an interceptor and a source that are not beans.
		if (bean instanceof Advised proxy) {
			for (Advisor advisor : proxy.getAdvisors()) {
				// Other kinds of advisor may create their advice on demand.
				if (advisor instanceof DefaultPointcutAdvisor
						&& advisor.getAdvice() instanceof TransactionInterceptor interceptor) {
					addRuleTo(interceptor.getTransactionAttributeSource());
				}
			}
		}
		return bean;
	}

	private void addRuleTo(@Nullable Object candidate) {
		if (candidate instanceof AnnotationTransactionAttributeSource source && this.processed.add(source)) {
			source.addDefaultRollbackRule(new StoppedCallRollbackRule());
		}
	}

	@Override
	public int getOrder() {
		return LOWEST_PRECEDENCE;
	}

}
