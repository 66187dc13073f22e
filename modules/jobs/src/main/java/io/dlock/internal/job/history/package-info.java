/**
 * Stores the execution history and pause state of each job.
 * {@link io.dlock.internal.job.history.JobStateRepository} reads and writes this state,
 * and {@link io.dlock.internal.job.history.ExecutionPlanner} derives the next execution
 * from it.
 * <p>
 * The claim, the dashboard and the overdue check all apply the planner to a
 * {@code StoredJobState}, so they agree.
 *
 * <h2>History</h2>
 * <p>
 * The history is <em>metadata</em> of the job's lock, which the stores do not interpret.
 * It keeps the last ten executions, and also those that the planner needs, so that manual
 * executions cannot displace them.
 * <ul>
 * <li>An entry never replaces one with a greater token. {@code JobHistory} uses the 64
 * tokens of a grant to rank the writes about one execution, so a failure that races with
 * a cancellation is not retried.
 * <li>A job has one history, whatever its schedules, so an interrupted execution can be
 * retried after a deployment that changes the cron expression. A separate entry records
 * when each schedule was first seen, and earlier times are not misfires.
 * <li>A claim carries the token that was read rather than the cached one, so that the
 * store can detect a stale read.
 * <li>An execution in the future indicates a wrong store clock and is ignored, unless it
 * is within five minutes or one period, by which a failover may set the clock back.
 * <li>A cancellation revokes the lock and updates the history in one command. A pause is
 * a separate entry whose token is its time. Pausing also rewrites the history, which
 * rejects the claim of an instance that stalled after reading it.
 * </ul>
 *
 * <h2>Lost writes</h2>
 * <ul>
 * <li>Instances remember what they have read, and {@code JobRestorer} rewrites it if the
 * store loses it. An execution whose lock is gone too is rewritten as {@code LOST}, with
 * a token below its own, so that the record of its instance wins.
 * <li>When the server's run ID changes, a {@code RestoreWindow} delays scheduled
 * executions, so that an instance that knows less cannot claim first.
 * <li>A missing record proves a missed execution only within the {@code HistoryCoverage},
 * which restarts when the store's dataset or the job's cron expressions change. Redis's
 * uptime would not suffice, because a promoted replica does not report when it took over.
 * </ul>
 *
 * <h2>Missing outcomes</h2>
 * <p>
 * A missing lock does not prove a crash, because the instance may have finished during an
 * outage. {@code MissingOutcomeResolver} presumes one only after the other instances have
 * had time to reconnect, and delays the next scheduled execution by one period at most.
 * If the store has lost the execution's record, it may also have lost the outcome, so
 * there is no retry.
 * <p>
 * The loss of a lock is recorded even if the work hangs. If the history has been
 * rewritten meanwhile, the outcome goes to a separate entry, which readers apply and the
 * next claim makes permanent. A claim whose response was lost never started, and its
 * instance recognizes it as an execution of its own that it does not remember.
 */
@NullMarked
package io.dlock.internal.job.history;

import org.jspecify.annotations.NullMarked;
