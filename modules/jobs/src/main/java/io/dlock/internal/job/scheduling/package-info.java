/**
 * Connects jobs to Spring's scheduler. Each scheduled task is wrapped in a
 * {@link io.dlock.internal.job.scheduling.JobTask}, so that a scheduled call to a job can
 * be distinguished from a direct call.
 *
 * <h2>Checks</h2>
 * <p>
 * A <em>check</em> is an additional firing of a task, which runs the job only if an
 * execution is due. An execution never returns to an earlier step: a retry or a postponed
 * claim schedules a check. For example, if an instance's clock is three minutes ahead,
 * its trigger for 2:00 fires at 1:57, finds nothing due, and schedules a check for 2:00.
 * Checks run on the job's own scheduler, so its decorators and error handler apply.
 *
 * <h2>Schedules</h2>
 * <ul>
 * <li>Cron jobs follow the wall clock of their zone. {@code FireTimes} evaluates each UTC
 * offset separately, because Spring's result near a daylight saving transition depends on
 * when it is computed.
 * <li>Fixed rates and delays count from the last execution on any instance. A fixed rate
 * stays on its grid unless an execution is more than half a period late.
 * <li>A job is its task. Retries and late or manual executions submit that task again,
 * and a call from another recurring task fails. Invoking only the job would bypass the
 * caller's tenant or condition, and repeating the caller would repeat its other work.
 * <li>Tracing agents wrap tasks. If a wrapper is opaque, its task is taken to be the
 * first job that it reaches and whose schedule has no recognized task.
 * </ul>
 */
@NullMarked
package io.dlock.internal.job.scheduling;

import org.jspecify.annotations.NullMarked;
