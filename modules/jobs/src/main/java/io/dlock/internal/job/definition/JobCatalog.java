package io.dlock.internal.job.definition;

import java.lang.reflect.Method;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

import io.dlock.annotation.SingletonJob;
import io.dlock.internal.aop.BeanIntrospector;
import io.dlock.internal.aop.LockAnnotationBeanPostProcessor;
import io.dlock.internal.aop.LockAttributeSource;
import io.dlock.internal.aop.LockInterceptor;
import io.dlock.internal.aop.ReactiveMethods;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.Advisor;
import org.springframework.aop.Pointcut;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.support.AopUtils;
import org.springframework.aop.support.annotation.AnnotationMatchingPointcut;
import org.springframework.beans.factory.NamedBean;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.core.Ordered;

/**
 * The jobs of an application context. As a post-processor, it sees each bean directly
 * after its lock advice has been applied, and before Spring schedules its methods.
 */
public final class JobCatalog implements BeanPostProcessor, Ordered {

	/** Matches the methods that are jobs. */
	public static final Pointcut JOB_METHODS = new AnnotationMatchingPointcut(null, SingletonJob.class, true);

	private final LockAttributeSource attributeSource;

	/** The reactive jobs, by the name that Spring gives to their tasks and by ID. */
	private final Map<String, Map<String, JobDefinition>> reactiveJobs = new ConcurrentHashMap<>();

	/** Creates a catalog of the jobs that a source has parsed. */
	public JobCatalog(LockAttributeSource attributeSource) {
		this.attributeSource = attributeSource;
	}

	/** Returns the jobs of all beans that have been created so far, sorted by ID. */
	public Collection<JobDefinition> all() {
		Map<String, JobDefinition> jobsById = new TreeMap<>();
		this.attributeSource.attributes().forEach((attribute) -> {
			if (attribute instanceof JobDefinition job) {
				jobsById.putIfAbsent(job.id(), job);
			}
		});
		return jobsById.values();
	}

	/** Returns the job that a call of the bean's method would run, if any. */
	public @Nullable JobDefinition find(@Nullable Object bean, Method method) {
		if (!(bean instanceof Advised proxy)) {
			return null;
		}
		for (Advisor advisor : proxy.getAdvisors()) {
			if (advisor.getAdvice() instanceof NamedBean named && this.attributeSource
				.findAttribute(named.getBeanName(), bean, method) instanceof JobDefinition job) {
				return job;
			}
		}
		// The target of a lazy or scoped proxy is only created if it has the job.
		boolean annotated = JOB_METHODS.getMethodMatcher().matches(method, AopUtils.getTargetClass(bean));
		try {
			return find(annotated ? proxy.getTargetSource().getTarget() : AopProxyUtils.getSingletonTarget(bean),
					method);
		}
		catch (Exception ex) {
			throw new IllegalStateException("Failed to obtain the bean of a scheduled @SingletonJob method", ex);
		}
	}

	/**
	 * Returns the reactive jobs that a scheduled task may invoke. Spring's task exposes
	 * only its name, which beans of the same class share.
	 * @param taskName the class name of the bean's proxy, a dot and the method name
	 */
	public List<JobDefinition> findReactiveJobs(String taskName) {
		return List.copyOf(this.reactiveJobs.getOrDefault(withoutProxySuffix(taskName), Map.of()).values());
	}

	/** Removes a suffix such as {@code $$SpringCGLIB$$0}, which later proxies change. */
	private static String withoutProxySuffix(String taskName) {
		return taskName.replaceFirst("\\$\\$[^.]*", "");
	}

	@Override
	public Object postProcessAfterInitialization(Object bean, String beanName) {
		if (bean instanceof Advised proxy && hasLockAdvice(proxy)) {
			for (Class<?> type : BeanIntrospector.findTypes(bean)) {
				BeanIntrospector.findMethods(type, ReactiveMethods::isReactive)
					.forEach((method) -> recordReactiveJob(bean, method));
			}
		}
		return bean;
	}

	/** Whether a proxy has a locked method, and therefore the advice for jobs. */
	public static boolean hasLockAdvice(Advised proxy) {
		return Stream.of(proxy.getAdvisors()).anyMatch((advisor) -> advisor.getAdvice() instanceof LockInterceptor);
	}

	private void recordReactiveJob(Object proxy, Method method) {
		JobDefinition job = find(proxy, method);
		if (job != null && !job.hasParameters()) {
			String taskName = withoutProxySuffix(proxy.getClass().getName() + "." + method.getName());
			this.reactiveJobs.computeIfAbsent(taskName, (name) -> new ConcurrentHashMap<>()).putIfAbsent(job.id(), job);
		}
	}

	@Override
	public int getOrder() {
		return LockAnnotationBeanPostProcessor.ORDER + 1;
	}

}
