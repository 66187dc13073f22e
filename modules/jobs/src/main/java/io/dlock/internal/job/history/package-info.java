/**
 * Keeps the executions and the pause of each job in the store, through the
 * {@link io.dlock.internal.job.history.JobStateRepository}. The
 * {@link io.dlock.internal.job.history.ExecutionPlanner} derives the next execution from
 * them.
 */
@NullMarked
package io.dlock.internal.job.history;

import org.jspecify.annotations.NullMarked;
