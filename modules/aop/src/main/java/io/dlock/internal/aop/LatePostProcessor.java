package io.dlock.internal.aop;

import org.springframework.beans.factory.support.MergedBeanDefinitionPostProcessor;
import org.springframework.beans.factory.support.RootBeanDefinition;

/**
 * A post-processor that runs after those that add advice, and therefore sees a bean's
 * final advisor chain. Spring registers unordered
 * {@link MergedBeanDefinitionPostProcessor}s last, which is the only reason for extending
 * that interface.
 */
public interface LatePostProcessor extends MergedBeanDefinitionPostProcessor {

	@Override
	default void postProcessMergedBeanDefinition(RootBeanDefinition definition, Class<?> type, String beanName) {
	}

}
