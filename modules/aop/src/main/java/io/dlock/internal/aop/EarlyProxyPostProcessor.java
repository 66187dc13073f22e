package io.dlock.internal.aop;

import org.springframework.beans.factory.config.ConfigurableBeanFactory;
import org.springframework.context.ApplicationListener;
import org.springframework.context.event.ApplicationEventMulticaster;
import org.springframework.context.support.AbstractApplicationContext;

/**
 * Completes an annotated bean in a circular reference. Spring accepts the proxy that it
 * has injected early only if post-processing ends with the original object.
 * <p>
 * Spring's own proxy creators return that object immediately, so that later
 * post-processors register schedules and message listeners that bypass the proxy. dlock
 * passes the proxy on instead, and restores the original object here.
 */
public final class EarlyProxyPostProcessor implements LatePostProcessor {

	private final LockAnnotationBeanPostProcessor proxyCreator;

	private final ConfigurableBeanFactory beanFactory;

	public EarlyProxyPostProcessor(LockAnnotationBeanPostProcessor proxyCreator, ConfigurableBeanFactory beanFactory) {
		this.proxyCreator = proxyCreator;
		this.beanFactory = beanFactory;
	}

	@Override
	@SuppressWarnings("ReferenceEquality") // A proxy can equal its target.
	public Object postProcessAfterInitialization(Object bean, String beanName) {
		Object original = this.proxyCreator.unwrapEarlyProxy(bean, beanName);
		if (original != bean && bean instanceof ApplicationListener) {
			registerListenerName(beanName);
		}
		return original;
	}

	/**
	 * Spring is about to register the original object as a listener. It calls the proxy
	 * instead only if it also knows the listener by name, which it does not if a
	 * {@code @Bean} method declares another type.
	 */
	private void registerListenerName(String beanName) {
		Object events = this.beanFactory
			.getSingleton(AbstractApplicationContext.APPLICATION_EVENT_MULTICASTER_BEAN_NAME);
		if (events instanceof ApplicationEventMulticaster multicaster) {
			multicaster.addApplicationListenerBean(beanName);
		}
	}

}
