/**
 * The lock store for relational databases.
 * <p>
 * The lock table has one row per key and uses optimistic locking. Each command reads the
 * row together with the database's clock, applies a transition of
 * {@link io.dlock.internal.store.StoredLock} in memory, and writes the row back if its
 * version is unchanged. Every statement commits immediately, so a paused process never
 * holds a row lock. Waiters poll, because the database sends no notifications.
 * <p>
 * Suggested reading order:
 * <ol>
 * <li>{@link io.dlock.internal.store.jdbc.JdbcLockStore} translates commands into
 * transitions.
 * <li>{@code JdbcSession} runs them on a single thread and connection.
 * <li>{@code StatementBatcher} and {@code RowOperation} batch the commands and retry
 * conflicts.
 * <li>{@code LockTable}, {@code ExpiredRows}, {@code ServerDiagnostics} and each
 * {@code StoreDialect} contain the SQL, which a {@code StoreConnection} executes.
 * <li>{@code JdbcConnector} and {@code ConnectionRefresher} open and replace the
 * connection. {@code UnpooledDataSource} connects like the application's pool, and
 * {@code SchemaVerifier} checks the tables.
 * </ol>
 * <p>
 * Two versions of dlock share the tables during a rolling deployment. A column is
 * therefore never removed or redefined, a new column is nullable or has a default, and
 * statements name the columns that they use.
 *
 * <h2>Batches and polls</h2>
 * <p>
 * One statement reads the rows of a batch and the clock, and another writes them, so a
 * thousand locks need few statements. After a conflict, the holder retries immediately,
 * and a waiter backs off for a random time. Most polls only read the row, and one poll
 * serves all shared waiters of an instance. Each command rewrites the whole queue of its
 * key, which suits dozens of holders and requests but not hundreds. An attempt applies at
 * most 25 commands, because a longer one would keep losing conflicts.
 * <p>
 * No process or row may block the others:
 * <ul>
 * <li>Updates use {@code SKIP LOCKED}, so a row that another session has locked affects
 * only its own key. MariaDB needs a temporary table for that, so there a plain update
 * that does not wait is tried first.
 * <li>An insert can block on an uncommitted duplicate or a gap lock. It times out after
 * one second, and its rows are then retried individually.
 * <li>Holders' commands are ordered as if they had arrived two seconds earlier, so that a
 * burst of requests cannot delay renewals.
 * <li>The cleanup uses at most a quarter of the thread's time, and listings at most half.
 * <li>A rejected batch is bisected until the offending lock is isolated.
 * </ul>
 *
 * <h2>Connections</h2>
 * <p>
 * An instance uses the active connection and at most one other, which is either its
 * replacement or an abandoned one. Both bypass the application's pool, which waiting
 * threads could exhaust. An abandoned connection needs no reset, because every release
 * changes the row's version, which invalidates a late update.
 * <ul>
 * <li>A working connection cannot detect a changed address or credential, so it is
 * replaced every ten minutes, when the pool's settings change, and when access is denied.
 * The session switches only after the replacement has been verified.
 * <li>If the replacement leads to another server, the holders renew immediately.
 * Detecting a former primary that stays writable would take a login every few seconds,
 * and the application's own data would still be split.
 * <li>MySQL exempts privileged users from {@code read_only}, so the query that precedes
 * each write also reads that variable.
 * <li>Nothing is sent while the server still executes an abandoned statement. A commit
 * that waits for a synchronous standby never times out, and each retry would leave
 * another session behind.
 * <li>Rejected logins back off for up to 30 seconds. A login that merely times out
 * continues alongside the next attempt, because its host may only be slow.
 * </ul>
 */
@NullMarked
package io.dlock.internal.store.jdbc;

import org.jspecify.annotations.NullMarked;
