/**
 * Applies the rules of {@link io.dlock.internal.transaction} to reactive transactions.
 * Applications without Reactor never load these classes, and those named after R2DBC are
 * loaded only with it.
 * <ul>
 * <li>{@link io.dlock.internal.transaction.reactive.ReactiveTransactionLeases} keeps the
 * locks of any reactive transaction until it completes.
 * <li>{@link io.dlock.internal.transaction.reactive.WorkCancellation} stops work after a
 * loss without damaging its transactions. A {@code SuspensionGuard} tells it when they
 * are nested.
 * <li>{@code ReactiveCommitCheck} knows the leases that its commit requires.
 * <li>{@code R2dbcTransaction} fences the commit with an {@code R2dbcGate}. It sees the
 * statements of its connection, because the transaction manager obtains that from an
 * {@code ObservedConnectionFactory}.
 * </ul>
 * The report of a late lock and the revalidation are those of the
 * {@link io.dlock.internal.transaction.CommitVerifier}, and failed statements are judged
 * by the same {@link io.dlock.internal.fence.GateHealth} as with JDBC.
 *
 * <h2>The states of an R2DBC transaction</h2>
 * <ol>
 * <li><b>Beginning.</b> It takes over the leases of its subscriber and of the subscribing
 * thread, and waits for their earlier commits before {@code BEGIN}, so that its snapshot
 * includes them.
 * <li><b>Open.</b> Statements reach the driver in turns. After a new lease has joined,
 * the next turn first waits for its earlier commits. dlock's statement thus takes the
 * place of the application's in the driver's queue, which has no room for both. At the
 * time of the lock, the wait could deadlock behind a result that is still streaming.
 * <li><b>Rejected.</b> A lock was refused, a wait has failed, or stopped work has sent a
 * statement. All further statements and the commit fail, because the application may
 * handle the error.
 * <li><b>Committing.</b> It pins its leases, takes their advisory locks, revalidates them
 * and checks them a last time. Until that check has passed, a lost lease reaches the
 * caller as a retryable exception. After a failure, Spring rolls back.
 * <li><b>Rolling back.</b> Statements are rejected, and the rollback follows the turns
 * that have begun. Spring does not wait for the work of a cancelled transaction, whose
 * statement could otherwise follow the rollback and commit on its own.
 * <li><b>Ended.</b> The advisory locks are released. Further statements belong to
 * Spring's callbacks, and commit on their own.
 * <li><b>Finished.</b> It has rolled back or closed its connection, so its locks are
 * released even if Spring never reports its completion.
 * </ol>
 */
@NullMarked
package io.dlock.internal.transaction.reactive;

import org.jspecify.annotations.NullMarked;
