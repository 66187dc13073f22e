package io.dlock.annotation;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

import org.springframework.core.annotation.AliasFor;

/**
 * Runs a long-lived method on one instance of the application, and fails over to another
 * instance when that one stops. <pre>
 * &#64;SingletonWorker
 * void consume() throws InterruptedException {
 * 	while (!Thread.currentThread().isInterrupted()) {
 * 		...
 * 	}
 * }
 * </pre>
 * <p>
 * Once the application is ready, each instance competes for the worker's lock, and the
 * holder invokes the method on a dedicated thread. If the method returns, it is invoked
 * again after one second. If it throws an exception, the lock is released so that another
 * instance can take over, and this instance competes again after a backoff of up to one
 * minute. {@link io.dlock.context.CurrentLock} provides access to the lease.
 * <p>
 * <strong>The method must return when its thread is interrupted.</strong> The thread is
 * interrupted when the lock is lost or the application shuts down, and again every ten
 * seconds for as long as the method keeps running. The instance does not compete for the
 * lock again until the method has returned.
 * <p>
 * A transaction that ends with an exception after that interrupt is rolled back, even if
 * the exception is checked, unless {@code noRollbackFor} matches it.
 * <p>
 * The method must have no parameters and return {@code void}. It cannot be
 * {@code @Transactional}, {@code @Scheduled} or {@code @Async}, but it may call
 * transactional methods. Startup fails if its bean has a scope other than singleton, such
 * as prototype or Spring Cloud's refresh scope. If its bean is lazy, the return type of
 * the {@code @Bean} method must declare the annotated method.
 *
 * @since 0.1.0
 * @see io.dlock.context.CurrentLock
 */
@Target({ ElementType.METHOD, ElementType.ANNOTATION_TYPE })
@Retention(RetentionPolicy.RUNTIME)
@Documented
public @interface SingletonWorker {

	/**
	 * Alias for {@link #key()}.
	 * @return the key of the lock
	 */
	@AliasFor("key")
	String value() default "";

	/**
	 * The key of the lock, which must be unique among the workers of all applications
	 * that share the store and key prefix. It may contain <code>${…}</code> placeholders
	 * and <code>#{…}</code> SpEL expressions that refer to beans.
	 * <p>
	 * Defaults to a key derived from the application, bean and method names.
	 * @return the key of the lock
	 */
	@AliasFor("value")
	String key() default "";

}
