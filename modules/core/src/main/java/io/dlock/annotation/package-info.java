/**
 * Annotations that run methods under a distributed lock or semaphore:
 * {@link io.dlock.annotation.WithLock} for calls that wait their turn,
 * {@link io.dlock.annotation.WithPermit} for limiting concurrent calls,
 * {@link io.dlock.annotation.SingletonJob} for scheduled jobs that run on one instance,
 * and {@link io.dlock.annotation.SingletonWorker} for long-running work that fails over
 * between instances.
 */
@NullMarked
package io.dlock.annotation;

import org.jspecify.annotations.NullMarked;
