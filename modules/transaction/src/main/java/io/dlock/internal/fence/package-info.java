/**
 * Keeps a transaction from committing over the next holder of its lock. A fence works
 * with both stores, in the database of the application's transactions.
 * <p>
 * Suggested reading order:
 * <ol>
 * <li>{@link io.dlock.internal.fence.PlainPool} decides whether a data source is fenced
 * by default.
 * <li>{@link io.dlock.internal.fence.CommitGate} is the default, and makes the next
 * holder wait for a commit that is under way.
 * <li>{@link io.dlock.internal.fence.TableFence} replaces it if there is a fence table.
 * It reads the version of the lock's fence row before the lease's first transaction, and
 * each commit advances the row only if no other holder has done so in the meantime.
 * <li>{@code FenceTable} contains the SQL, and
 * {@link io.dlock.internal.fence.IdleTimeout} keeps a vanished host from locking its
 * rows.
 * <li>{@link io.dlock.internal.fence.TransactionFence} applies either fence to
 * Spring-managed transactions, and {@code UnfencedCommitWarning} reports those that no
 * fence covers.
 * <li>{@link io.dlock.internal.fence.Snapshots} detects a lock that comes too late for
 * the snapshot of its transaction, and {@link io.dlock.internal.fence.CallbackWrites} a
 * write that follows its end. These two probes run on any data source.
 * <li>{@code FenceTableVerifier} checks the table of {@code dlock.fence.table} at
 * startup.
 * </ol>
 * The JDBC store verifies its own fence table along with the lock table, runs a
 * {@code FenceReadQueue} on its connection, and deletes the fence row of a lock together
 * with its expired lock row.
 *
 * <h2>The commit gate</h2>
 * <p>
 * A commit takes the advisory locks of its keys, and only then checks its leases. A new
 * lease waits for those locks before it reads. Either the check fails, or the new lease
 * sees the commit.
 * <ul>
 * <li>The gate remembers no holder, so each lease is <em>revalidated</em>: it needs a
 * response from the store that is younger than the head start of renewals, during which a
 * restarted store grants nothing.
 * <li>The locks are taken only for the commit, together with an idle timeout of one TTL.
 * Holding them for the whole transaction would let any vanished host block its successor.
 * Code that executes no statement for that long after the check loses its session.
 * <li>PostgreSQL's locks are shared and end with the transaction. Its lock table is
 * bounded, so large commits reserve room, or else lock the prefixes of their keys.
 * <li>MySQL's locks are exclusive and belong to the session. Each key therefore has eight
 * lanes, and a connection that fails to release its locks is closed. The gate is off if
 * JPA returns its connection during the commit.
 * <li>Like the table of the JDBC store, the gate is off by default except for the
 * {@code TestedConnections} of a plain pool. It also needs an official driver, and no
 * proxy may map the connection to other sessions. The idle timeout could otherwise end
 * some shards of a transaction, while the others commit.
 * <li>Only an error that shows advisory locks to be unavailable turns the gate off. Any
 * other rejects the transaction, even if the application catches the exception.
 * <li>The gate cannot detect a snapshot that is older than the lock, which is why late
 * locks are rejected on MySQL.
 * <li>PostgreSQL cannot wait for an advisory lock without taking the snapshot, and a
 * second connection could deadlock the pool. After a transaction's first statement, the
 * gate therefore waits only under {@code READ_COMMITTED}, and {@code SET TRANSACTION}
 * cannot follow a lock.
 * </ul>
 *
 * <h2>The fence table</h2>
 * <p>
 * The table is optimistic, like a JPA version. A lease reads the version of its row as
 * its <em>baseline</em>, and a commit advances that version unless another holder has
 * changed it. Of two overlapping holders, the first to commit wins, even if it is the
 * earlier one. The row is locked only during the commit.
 * <ul>
 * <li>A lease keeps its baseline across transactions, because it may write in one what it
 * has read in another.
 * <li>Every read-write commit advances the row, even under a read lock. Otherwise, a
 * holder that reads between two commits of a lease would miss the second. A lease
 * recognizes its own commits by the token.
 * <li>A conflict with another holder ends the lease, whose reads may be stale. A stale
 * snapshot rejects only the transaction.
 * <li>A transaction that PostgreSQL has aborted is left as it is: after a rollback,
 * whatever the commit still writes would succeed on its own.
 * <li>Druid's firewall can reject the statements, and {@code LOCK TABLES} must include
 * the fence table.
 * <li>The leases of a transaction share their statements, in chunks of 500, and lock
 * their rows in key order, so that two commits cannot deadlock.
 * </ul>
 * <p>
 * Without a baseline, only tokens are compared, so a later holder can commit without
 * having seen an earlier one's changes. That happens if a lazy router selects its target
 * inside the transaction, or if MySQL's late lock has been accepted. If the lock is
 * otherwise acquired inside a transaction above {@code READ_COMMITTED}, the snapshot
 * serves as the baseline. It does not cover values that pass to a later transaction, nor
 * a MySQL transaction that lowers its level, reads in a savepoint that it rolls back, or
 * continues after a deadlock. In PostgreSQL, such a transaction relies on the check of
 * another one of its lease that commits meanwhile, and one that becomes read-only after
 * writing is not checked.
 *
 * <h2>Preparing a lease</h2>
 * <p>
 * A transaction sees the fence only at its commit. An earlier query would start its
 * snapshot, make a lazy data source or Hibernate fetch the connection, and rule out
 * {@code SET TRANSACTION}. A thread that holds a connection must also never wait for a
 * second one from the same pool. A lease is therefore prepared on the first available of
 * these connections:
 * <ol>
 * <li>The store's connection, if the locks are in the same database and it is up.
 * <li>Before the transaction has a connection, that of an open-in-view entity manager, or
 * one that is briefly borrowed from the pool.
 * <li>The transaction's connection. If PostgreSQL has not started the transaction yet,
 * the gate waits in auto-commit mode, and the query for a baseline is rolled back.
 * Otherwise, the baseline is read only under {@code READ_COMMITTED}.
 * </ol>
 */
@NullMarked
package io.dlock.internal.fence;

import org.jspecify.annotations.NullMarked;
