/**
 * Integration of locks with Spring-managed transactions.
 * <p>
 * Two mechanisms keep a former lock holder from committing. Read them in this order:
 * <ol>
 * <li>{@link io.dlock.internal.transaction.SpringTransactionBinding} holds a lock that is
 * acquired in a transaction until that transaction completes, and its
 * {@code CommitVerifier} checks all leases of the thread before each commit. This check
 * cannot stop a process that pauses between the check and the commit.</li>
 * <li>{@link io.dlock.internal.fence.TransactionFence} closes that gap in the
 * database.</li>
 * </ol>
 * If either check fails, the transaction is rolled back with a
 * {@link io.dlock.StaleLockException}, which means that it can be retried.
 */
@NullMarked
package io.dlock.internal.transaction;

import org.jspecify.annotations.NullMarked;
