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
 * <li>{@link io.dlock.internal.transaction.reactive.ReactiveTransactionLeases} keeps them
 * until a reactive transaction completes.
 * </ol>
 * <p>
 * The Reactor context takes the place of the thread: it carries the {@code CallContext},
 * through which nested subscriptions reenter locks. A nested subscription and a
 * transaction may outlive the call, so each opens its own handle on the lease.
 * <p>
 * A reactive method has two advisors. The outer one acquires the locks for each
 * subscription. The innermost one runs inside the method's own transaction, which keeps
 * committing after a cancellation, and hands the leases to it.
 * <p>
 * Without R2DBC, a cancelled transaction can commit partially. After a transaction has
 * lost a lease, its subscription therefore continues for as long as the lock cannot pass
 * to another holder, and the commit check then rolls it back. A transaction releases its
 * locks before its {@code afterCommit()} callbacks, because Spring skips the remaining
 * callbacks after a failure there.
 */
@NullMarked
package io.dlock.internal.reactive;

import org.jspecify.annotations.NullMarked;
