/**
 * Runs each {@link io.dlock.annotation.SingletonWorker} method on one instance. Workers
 * are not intercepted: a dedicated thread acquires the lock and then invokes the method.
 * <ol>
 * <li>{@link io.dlock.internal.worker.WorkerBeanCollector} finds the beans that have
 * workers.
 * <li>{@link io.dlock.internal.worker.WorkerAnnotationParser} turns each annotation into
 * a {@link io.dlock.internal.worker.WorkerDefinition}. A new attribute belongs in these
 * two classes.
 * <li>{@link io.dlock.internal.worker.WorkerSupervisor} starts and stops the workers with
 * the application.
 * <li>{@link io.dlock.internal.worker.Worker} competes for the lock and runs the method
 * as a {@link io.dlock.internal.aop.LockedInvocation}. It stores its last failure in the
 * format of a {@link io.dlock.internal.job.history.ExecutionRecord}.
 * </ol>
 */
@NullMarked
package io.dlock.internal.worker;

import org.jspecify.annotations.NullMarked;
