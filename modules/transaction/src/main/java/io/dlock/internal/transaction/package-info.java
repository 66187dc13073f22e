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
 *
 * <h2>The life of a transaction</h2>
 * <p>
 * A transaction gets a handle for each lock that its thread acquires, reenters or unlocks
 * in it, unless the {@code TransactionSelector} finds that the locked work commits
 * elsewhere. Its commit also requires the locks that the thread held when it began.
 * <ol>
 * <li>Before it begins, or when it acquires a lock, the fence prepares each new lease, so
 * that the transaction cannot miss a commit of the previous holder.
 * <li>If dlock rejects a lock, the commit fails too, because the application may catch
 * the exception. A timeout is an ordinary result, which the application may handle.
 * <li>Before a savepoint, the leases are checked if the registry has lost any lease since
 * the last such check. A batch must stop after a loss, but checking every lease for every
 * item would take quadratic time.
 * <li>Before the commit, the fence is applied and the leases are checked. This must
 * follow JPA's flush, so Hibernate runs it from within its commit. With another provider,
 * dlock flushes first.
 * <li>After the commit, the handles are released. This follows the {@code afterCommit()}
 * callbacks, so that a stale value cannot overwrite a newer one in a cache, and precedes
 * transactional event listeners. A callback that requests another lock releases them
 * earlier, because it must not wait while it keeps them.
 * <li>After a rollback, a lost lease replaces the application's exception, because
 * interrupted work can fail with any exception and would not be retried.
 * </ol>
 *
 * <h2>Acquired leases</h2>
 * <p>
 * A lease from {@code acquire()} protects its thread's transactions without holding the
 * lock for them. The thread may have passed it on, so it is pinned only during the checks
 * and the commit. A loss rejects the running transaction whoever has closed the lease
 * since, because that may have been a loss listener, or the error handler of a task whose
 * result is about to be written.
 * <p>
 * A lost lease rejects transactions for as long as it is open. A batch that catches its
 * exceptions cannot be told from the later tasks of a pooled thread, and only the latter
 * fails loudly.
 *
 * <h2>Interrupted work</h2>
 * <p>
 * Once dlock has stopped a call, {@code StoppedCallRollbackRule} rolls its transaction
 * back on any exception. A method that returns normally still commits, because its remote
 * calls may have succeeded.
 */
@NullMarked
package io.dlock.internal.transaction;

import org.jspecify.annotations.NullMarked;
