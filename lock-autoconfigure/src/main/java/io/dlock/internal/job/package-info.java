/**
 * Decides when, and on which instance, a scheduled job runs.
 *
 * <h2>Why a scheduled execution runs once</h2>
 * <p>
 * Every instance schedules every job, but a trigger firing is only a hint. It may be
 * early, late or duplicated. What runs is determined by the job's <em>history</em>, which
 * the store keeps as metadata of the job's lock. When a trigger fires, an instance:
 * <ol>
 * <li>reads the history and the store's clock;
 * <li>computes the next execution from them, and stops unless it is due;
 * <li><em>claims</em> the execution with one atomic command, which acquires the lock and
 * adds the execution to the history;
 * <li>runs the job, and records the outcome with the release of the lock.
 * </ol>
 * The claim is a compare-and-set. The history is versioned by the fencing token of its
 * writer, and the store rejects a claim if that token has increased since step 1. Of
 * several instances that find 02:00 due, only one can therefore claim it, even if the job
 * has already released the lock when the others try. Any later read finds 02:00 in the
 * history and computes a later execution. The clocks of the instances play no part, and
 * {@code minHold} is not needed.
 * <p>
 * A scheduled time runs again only as a retry, if the job has {@code maxRetries}, or
 * after the store has lost the history or its clock has been set back substantially.
 *
 * <h2>Reading order</h2>
 * <ol>
 * <li>{@link io.dlock.internal.job.ExecutionClaimer} performs steps 1 to 3, and
 * {@link io.dlock.internal.job.ClaimedExecution} step 4.
 * <li>{@link io.dlock.internal.job.ExecutionPlanner} holds all rules for step 2,
 * including retries and misfires. For a cron schedule, see its {@code nextFireTime}.
 * <li>{@link io.dlock.internal.job.JobHistory} is the history, which
 * {@link io.dlock.internal.job.JobStateRepository} reads and writes.
 * <li>The store performs the compare-and-set: see {@code grant_to_requester} in
 * {@code acquire.lua} for Redis, and {@link io.dlock.internal.store.LockState#acquire}
 * for the other stores.
 * <li>{@link io.dlock.internal.job.MissingOutcomeResolver} decides when an execution
 * whose lock has disappeared is presumed to have crashed.
 * <li>{@link io.dlock.internal.job.JobSchedulingConfigurer} wraps each of Spring's
 * scheduled tasks in a {@link io.dlock.internal.job.JobTask}, whose
 * {@link io.dlock.internal.job.ScheduledInvocation} identifies a call as scheduled.
 * <li>{@link io.dlock.internal.job.JobPoller} finds executions that no trigger has
 * started, and {@link io.dlock.internal.job.JobOperations} serves operators.
 * </ol>
 */
@NullMarked
package io.dlock.internal.job;

import org.jspecify.annotations.NullMarked;
