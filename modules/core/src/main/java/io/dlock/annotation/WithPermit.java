package io.dlock.annotation;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Runs a method with a permit of a {@link io.dlock.DistributedSemaphore}, waiting for one
 * if necessary. This limits the number of concurrent calls across all instances. <pre>
 * &#64;WithPermit(key = "model", permits = "${model.limit}", maxHold = "5m")
 * public Answer ask(Question question) {
 * 	...
 * }
 * </pre>
 * <p>
 * Every call takes its own permit, including a nested call. The permit is held until the
 * method has returned or its future, publisher or coroutine has completed. The supported
 * methods, the acquisition failures and the effect of a cancellation are those of
 * {@link WithLock}.
 * <p>
 * A permit does not protect data. If it expires, the method continues and the caller
 * receives its result. The method is stopped, as if it had lost a lock, only by
 * {@link #maxHold()}, a force-release or the end of a graceful shutdown.
 *
 * <h2>Other advice</h2>
 * <p>
 * A {@code @Cacheable} hit takes no permit, and the wait precedes the method's own
 * transaction. If the transaction advice of a method surrounds its cache advice, the
 * permit is acquired before both. A Feign {@code fallback} class inherits the annotation
 * and waits for a second permit, so use {@code fallbackFactory}.
 * <p>
 * A blocking method can also have {@link WithLock} or {@link SingletonJob}, with another
 * key. The lock is acquired first, and the call fails if the wait for the permit times
 * out. If the method returns a future or a publisher, or suspends, the combination fails
 * startup: take the permit inside the work instead.
 * <p>
 * This annotation can be used as a meta-annotation and on interface methods. An
 * overriding method may redeclare it, provided that it does not change
 * {@link #permits()}. All attributes support <code>${…}</code> placeholders, and
 * durations require a unit, as in {@code 30s}.
 *
 * @since 0.1.0
 * @see io.dlock.LockRegistry#obtainSemaphore(String, int)
 */
@Target({ ElementType.METHOD, ElementType.ANNOTATION_TYPE })
@Retention(RetentionPolicy.RUNTIME)
@Documented
public @interface WithPermit {

	/**
	 * The key of the semaphore. It may contain <code>#{…}</code> SpEL expressions, as
	 * described for {@link WithLock#key()}. Defaults to a key derived from the
	 * application, bean and method names, followed by {@code :permits}.
	 * @return the key of the semaphore
	 */
	String key() default "";

	/**
	 * The maximum number of concurrent calls with the same key across all instances. The
	 * value is an integer of at least 1, or a placeholder such as
	 * <code>${model.limit}</code>. For a limit that is only known at runtime, use
	 * {@link io.dlock.LockRegistry#obtainSemaphore(String, int)}.
	 * @return the number of permits
	 */
	String permits();

	/**
	 * The maximum time to wait for a permit before the call throws a
	 * {@link io.dlock.LockTimeoutException}. Defaults to the {@code dlock.wait-timeout}
	 * property, which is 30 seconds unless configured.
	 * @return the wait timeout, or an empty string for the default
	 */
	String waitTimeout() default "";

	/**
	 * The maximum duration of a call, measured from the acquisition of its permit. The
	 * work is then stopped, and the permit becomes available to others when the work ends
	 * or the TTL expires, whichever comes first.
	 * @return the maximum hold time, or an empty string for no limit
	 */
	String maxHold() default "";

}
