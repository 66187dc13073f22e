package io.dlock.internal.worker;

import java.lang.annotation.Annotation;
import java.lang.reflect.Method;
import java.util.List;

import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.SingletonWorker;
import io.dlock.annotation.WithLock;
import io.dlock.internal.aop.AttributeResolver;
import io.dlock.internal.aop.KeyTemplate;
import io.dlock.internal.aop.LockAnnotationParser;
import io.dlock.internal.aop.LockAttribute;
import io.dlock.internal.aop.TargetBean;
import io.dlock.internal.aop.TransactionDetector;

import org.springframework.core.KotlinDetector;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.util.Assert;

/**
 * Validates a {@link SingletonWorker} method and turns its annotation into a
 * {@link WorkerDefinition}.
 */
public final class WorkerAnnotationParser implements LockAnnotationParser<SingletonWorker> {

	private static final List<Class<? extends Annotation>> INCOMPATIBLE_ANNOTATIONS = List.of(SingletonJob.class,
			WithLock.class, Scheduled.class, Async.class);

	@Override
	public boolean isIntercepted() {
		return false;
	}

	@Override
	public Class<SingletonWorker> annotationType() {
		return SingletonWorker.class;
	}

	@Override
	public LockAttribute parse(SingletonWorker annotation, Method method, TargetBean bean, AttributeResolver resolver) {
		validate(method, bean.type());
		String id = resolver.defaultId(method, bean);
		if (annotation.key().isEmpty()) {
			resolver.checkApplicationName(id);
		}
		KeyTemplate key = resolver.parseKey(SingletonWorker.class, annotation.key().isEmpty() ? id : annotation.key(),
				method);
		return new WorkerDefinition(() -> resolver.beanFactory().getBean(bean.name()), method,
				resolver.displayName(id, key, method, bean), key);
	}

	private static void validate(Method method, Class<?> beanClass) {
		Assert.state(!KotlinDetector.isSuspendingFunction(method), "A worker has a dedicated thread and cannot suspend."
				+ " Annotate a regular function that calls this one with runBlocking");
		Assert.state(method.getParameterCount() == 0 && method.getReturnType() == void.class,
				"A worker must have no parameters and return void. To access its lease, call CurrentLock.lease()");
		for (Class<? extends Annotation> annotation : INCOMPATIBLE_ANNOTATIONS) {
			boolean onMethod = AnnotatedElementUtils.hasAnnotation(method, annotation);
			Assert.state(!onMethod && !AnnotatedElementUtils.hasAnnotation(beanClass, annotation),
					() -> "A worker runs continuously on a dedicated thread under its own lock. Remove @%s from the %s"
						.formatted(annotation.getSimpleName(), onMethod ? "method" : "class"));
		}
		Assert.state(!TransactionDetector.isTransactional(method, beanClass), "A transactional worker would keep one"
				+ " transaction open for as long as it runs. Move @Transactional to the methods that the worker calls");
	}

}
