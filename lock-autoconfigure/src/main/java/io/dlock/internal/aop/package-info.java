/**
 * Runs {@link io.dlock.annotation.WithLock}, {@link io.dlock.annotation.SingletonJob} and
 * {@link io.dlock.annotation.SingletonWorker} methods under their locks.
 * <p>
 * At startup, {@link io.dlock.internal.aop.LockAnnotationBeanPostProcessor} proxies each
 * bean that has annotated methods. {@link io.dlock.internal.aop.LockAnnotationParser}
 * turns each annotation into a {@link io.dlock.internal.aop.LockAttribute}, and the
 * validators reject methods that their lock could not protect.
 * <p>
 * To follow a call, read in this order:
 * <ol>
 * <li>{@link io.dlock.internal.aop.PreLockCheckInterceptor} applies security and
 * validation, so that a call that will be rejected never waits for the lock.
 * <li>{@link io.dlock.internal.aop.LockInterceptor} acquires the lock. For a scheduled
 * call, the {@link io.dlock.internal.aop.ExecutionCoordinator} decides whether this
 * instance runs the job.
 * <li>{@link io.dlock.internal.aop.LockedInvocation} invokes the method as an
 * {@link io.dlock.internal.core.InterruptibleCall}, and releases the lock when the work
 * has completed.
 * </ol>
 * Workers are not intercepted. {@link io.dlock.internal.aop.WorkerSupervisor} starts a
 * thread for each of them, which acquires the lock and then invokes the method.
 */
@NullMarked
package io.dlock.internal.aop;

import org.jspecify.annotations.NullMarked;
