package io.dlock.stacks.adapter;

import com.baomidou.dynamic.datasource.toolkit.DynamicDataSourceContextHolder;
import io.dlock.stacks.application.Shop;
import org.aopalliance.intercept.MethodInterceptor;

import org.springframework.aop.Advisor;
import org.springframework.aop.support.ComposablePointcut;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.aop.support.RootClassFilter;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Role;
import org.springframework.core.Ordered;

/**
 * Routes the shop to a data source other than the primary one, as {@code @DS("shop")} on
 * its class would.
 */
public class DynamicDataSourceConfiguration {

	@Bean
	@Role(BeanDefinition.ROLE_INFRASTRUCTURE)
	static Advisor routingAdvisor() {
		MethodInterceptor routing = (invocation) -> {
			DynamicDataSourceContextHolder.push("shop");
			try {
				return invocation.proceed();
			}
			finally {
				DynamicDataSourceContextHolder.poll();
			}
		};
		DefaultPointcutAdvisor advisor = new DefaultPointcutAdvisor(
				new ComposablePointcut(new RootClassFilter(Shop.class)), routing);
		advisor.setOrder(Ordered.HIGHEST_PRECEDENCE);
		return advisor;
	}

}
