/**
 * Runs Reactor pipelines and Kotlin coroutines under locks. Applications that do not use
 * Reactor never load these classes.
 * <p>
 * To follow a call, read in this order:
 * <ol>
 * <li>{@link io.dlock.internal.reactive.ReactorAdvice} turns an annotated method into a
 * publisher.
 * <li>{@link io.dlock.internal.reactive.LockedSubscription} acquires the locks for one
 * subscriber, decides what a cancellation does, and releases them.
 * <li>{@link io.dlock.internal.reactive.ReactiveTransactionLeases} keeps them until a
 * reactive transaction completes.
 * </ol>
 */
@NullMarked
package io.dlock.internal.reactive;

import org.jspecify.annotations.NullMarked;
