package io.dlock.annotation;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

import org.springframework.core.annotation.AliasFor;

/**
 * Runs a method on only one instance of the application at a time, under a distributed
 * lock. <pre>
 * &#64;SingletonJob("shop-report")
 * &#64;Scheduled(cron = "0 0 2 * * *", zone = "UTC")
 * void nightlyReport() {
 * 	...
 * }
 * </pre>
 *
 * <h2>Scheduled executions</h2>
 * <p>
 * Each scheduled execution runs on one instance, even for very short jobs and regardless
 * of clock skew, because an instance claims the scheduled time together with the lock.
 * All instances must use the same schedule, so a cron expression with a
 * <code>${random.…}</code> placeholder causes startup to fail. Their default time zones
 * may differ if the job has a {@code zone} or fires at most once a day. A fixed rate or
 * delay applies cluster-wide. A failed execution is retried only if {@link #maxRetries()}
 * is set. {@link io.dlock.context.CurrentJob} provides the scheduled time and the
 * attempt.
 * <p>
 * An execution is delayed while the store is unavailable, all scheduler threads are busy,
 * or other code holds the lock. It is not queued, so it may start out of order or not at
 * all. See <a href=
 * "https://github.com/dlock/dlock/blob/main/docs/jobs.md#handle-delayed-executions">delayed
 * executions</a> for the remedies.
 * <p>
 * Annotate the task itself: the {@code @Scheduled} method, or the {@code run()} method of
 * a {@link Runnable} bean that a {@code SchedulingConfigurer} registers. Retries, late
 * executions and manual executions repeat that task. If any other recurring task calls a
 * job that has no parameters, the call throws an {@link IllegalStateException}.
 *
 * <h2>Direct calls</h2>
 * <p>
 * A call is <em>direct</em> if it has arguments, or if it comes from another job, from a
 * one-time task or from outside a scheduled task. It runs whenever the lock is free. If
 * the lock is held, the call is skipped: a {@link io.dlock.event.LockFailedEvent} is
 * published, and the call returns {@code null}, an empty {@link java.util.Optional} or a
 * future completed with {@code null}. If the store is unavailable, the call throws a
 * {@link io.dlock.LockStoreUnavailableException}. For calls that must not be skipped, use
 * {@link WithLock}. Startup fails if the method is a message listener, or if another
 * framework would acknowledge a skipped call as completed.
 *
 * <h2>Lock lifetime</h2>
 * <p>
 * The lock is held until the method has returned and its transaction has completed, or
 * until the returned {@link java.util.concurrent.CompletionStage} completes.
 * {@link io.dlock.context.CurrentLock} provides access to the lease.
 * <p>
 * If the lock is lost, the job's thread is interrupted or its future fails. During an
 * outage of the store, this happens before another instance can acquire the lock. After a
 * process pause or the deletion of the lock, another instance may already be running the
 * job.
 *
 * <h2>Reactive methods</h2>
 * <p>
 * A job can return a {@code Mono}, a {@code Flux} or another deferred type that Spring
 * can adapt, or be a Kotlin suspending function. It holds its lock until the work
 * terminates, without occupying the scheduler's thread. A skipped call completes empty.
 * Reactive methods require {@code reactor-core}.
 *
 * <h2>Restrictions</h2>
 * <p>
 * The lock is applied by a proxy. Startup fails if the bean calls the method on
 * {@code this}, if the method is private, static or final, if it has a
 * {@link io.dlock.Lease} or {@link io.dlock.LeaseGroup} parameter or a second lock
 * annotation, or if it returns a non-void primitive or another type that is known to be
 * lazy or asynchronous, such as {@code Stream}. A scheduled job cannot be
 * {@code @Retryable}: use {@link #maxRetries()} instead.
 * <p>
 * Durations require a unit, as in {@code 30s}, {@code 5m} or {@code PT30S}. The name, the
 * key and durations support <code>${…}</code> placeholders. This annotation can be used
 * as a meta-annotation.
 *
 * <h2>Interaction with schedulers</h2>
 * <ul>
 * <li>By the store's clock, an execution can start up to a second early, so derive dates
 * from {@link io.dlock.context.CurrentJob#scheduledTime()}.
 * <li>A job's task that is cancelled and submitted to a {@code TaskScheduler} makes
 * direct calls. Use {@code scheduleCronTask} on the {@code ScheduledTaskRegistrar}
 * instead.
 * <li>A wrapper that adds state to a {@code Runnable} job, such as
 * {@code DelegatingSecurityContextRunnable}, counts as another task. Use a
 * {@code TaskDecorator}.
 * <li>If a decorator or an aspect skips the job, its instance stops polling for retries
 * and missed executions until the task next reaches the job.
 * <li>An execution of an {@code @Async} job that its executor rejects is not caught up. A
 * manual execution fails if no scheduler thread is available within five seconds.
 * <li>Reactive jobs in several beans of one class are discovered only when they first
 * fire, so their missed executions are not detected.
 * </ul>
 *
 * @since 0.1.0
 * @see io.dlock.context.CurrentJob
 * @see io.dlock.context.CurrentLock
 */
@Target({ ElementType.METHOD, ElementType.ANNOTATION_TYPE })
@Retention(RetentionPolicy.RUNTIME)
@Documented
public @interface SingletonJob {

	/**
	 * Alias for {@link #name()}.
	 * @return the name of the job
	 */
	@AliasFor("name")
	String value() default "";

	/**
	 * The name that identifies the job across instances, and the default {@link #key()}.
	 * It appears in logs, metrics and the dashboard. It may contain <code>${…}</code>
	 * placeholders, but a SpEL expression causes startup to fail.
	 * <p>
	 * Names are global to the store and key prefix: applications that use the same name
	 * share one job, so prefer {@code shop-report} to {@code report}. Within an
	 * application, the name must be unique.
	 * <p>
	 * Defaults to a name derived from the application, bean and method names. Set it so
	 * that the job keeps its identity when the method is renamed. If another bean of the
	 * same class is primary, such as a test double, the name applies to that bean only.
	 * @return the name of the job
	 */
	@AliasFor("value")
	String name() default "";

	/**
	 * The key of the lock. It may contain <code>${…}</code> placeholders and
	 * <code>#{…}</code> SpEL expressions that refer to method arguments and beans, as in
	 * <code>invoice:#{#order.id}</code> or <code>#{&#64;region.name}</code>.
	 * <p>
	 * Defaults to the {@link #name()}. Set a key to make several jobs mutually exclusive,
	 * or to lock per argument. Scheduled executions do not queue for a shared key, so
	 * delayed ones can start in any order. Changing the key resets the job's history, so
	 * an execution can run twice during a rolling deployment.
	 * @return the key of the lock
	 */
	String key() default "";

	/**
	 * The maximum time for which a direct call waits for the lock before it is skipped.
	 * By default it does not wait, regardless of {@code dlock.wait-timeout}. The timeout
	 * does not apply to scheduled executions.
	 * @return the wait timeout
	 */
	String waitTimeout() default "0s";

	/**
	 * The minimum time for which the lock is held, even if the job completes earlier. It
	 * does not apply to an execution that was interrupted or is about to be retried. This
	 * setting is meant for direct calls, such as those of a third-party scheduler.
	 * Scheduled executions do not need it in order to run only once. A value above 100
	 * years counts as 100 years.
	 * @return the minimum hold time
	 */
	String minHold() default "0s";

	/**
	 * The maximum time for which an execution may hold the lock. The lock is then lost
	 * with {@link io.dlock.LossReason#MAX_HOLD_EXCEEDED}, and it becomes available to
	 * others when the work ends or the TTL expires, whichever comes first. Work that
	 * ignores the interrupt can therefore overlap with a retry or with the next
	 * execution, on any instance including its own. The limit is ignored on a reentrant
	 * call.
	 * @return the maximum hold time, or an empty string for no limit
	 */
	String maxHold() default "";

	/**
	 * The time to live of the job's lock, from 100 milliseconds to 365 days. A held lock
	 * is renewed, so this does not limit the job's duration. A running job outlasts an
	 * outage of the store for at least half of the TTL, although a commit may wait for
	 * the store. After a crash, no instance runs the job until the TTL has expired.
	 * Instances with different values can run side by side. The value is ignored on a
	 * reentrant call, and does not apply to other locks that the job acquires.
	 * @return the TTL, or an empty string for {@code dlock.ttl}
	 */
	String ttl() default "";

	/**
	 * The maximum number of retries of a scheduled execution that has thrown an
	 * exception, crashed with its instance, lost its lock or exceeded {@link #maxHold()}.
	 * A positive value also restarts an execution that a shutdown has interrupted, which
	 * does not count as a retry unless it happens three times in a row. Pending retries
	 * are dropped when the next execution is due. Missed executions are governed by
	 * {@link #misfire()} instead.
	 * <p>
	 * A job with retries must be idempotent. By default, each scheduled execution runs at
	 * most once.
	 * @return the maximum number of retries
	 * @see #retryDelay()
	 * @see io.dlock.context.CurrentJob#attempt()
	 * @see io.dlock.NoRetryException
	 */
	int maxRetries() default 0;

	/**
	 * The maximum number of retries as a string, which may contain <code>${…}</code>
	 * placeholders. A non-empty value overrides {@link #maxRetries()}.
	 * @return the maximum number of retries, or an empty string
	 */
	String maxRetriesString() default "";

	/**
	 * The fixed delay between a failure and its retry, at most 365 days. After a crash,
	 * it is measured from when the lock was found to have expired. A retry that would not
	 * start before the next scheduled execution is dropped. Startup fails if a delay is
	 * set without {@link #maxRetries()} or {@link #maxRetriesString()}.
	 * <p>
	 * By default, the delay is 10 seconds, then 1 minute, then 10 minutes, but at most a
	 * tenth of the schedule's period.
	 * @return the retry delay, or an empty string for the default backoff
	 */
	String retryDelay() default "";

	/**
	 * What happens to {@linkplain MisfirePolicy missed executions}. This is independent
	 * of {@link #maxRetries()}.
	 * @return the misfire policy
	 */
	MisfirePolicy misfire() default MisfirePolicy.SKIP;

}
