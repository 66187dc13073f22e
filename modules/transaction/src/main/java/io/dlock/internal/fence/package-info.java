/**
 * Keeps a transaction from committing over the next holder of its lock. A fence works
 * with both stores, in the database of the application's transactions.
 * <p>
 * Suggested reading order:
 * <ol>
 * <li>{@link io.dlock.internal.fence.CommitGate} is the default, and makes the next
 * holder wait for a commit that is under way.
 * <li>{@link io.dlock.internal.fence.JdbcFence} replaces it if there is a fence table. It
 * reads the version of the lock's fence row before the lease's first transaction, and
 * each commit advances the row only if no other holder has done so in the meantime.
 * <li>{@code FenceTable} contains the SQL.
 * <li>{@link io.dlock.internal.fence.TransactionFence} applies either fence to
 * Spring-managed transactions, and {@code UnfencedCommitWarning} reports those that no
 * fence covers.
 * <li>{@link io.dlock.internal.fence.Snapshots} rejects a lock that comes too late for
 * the snapshot of its transaction.
 * <li>{@code FenceTableVerifier} checks the table of {@code dlock.fence.table} at
 * startup.
 * </ol>
 * The JDBC store verifies its own fence table along with the lock table, runs a
 * {@code FenceReadQueue} on its connection, and deletes the fence row of a lock together
 * with its expired lock row.
 */
@NullMarked
package io.dlock.internal.fence;

import org.jspecify.annotations.NullMarked;
