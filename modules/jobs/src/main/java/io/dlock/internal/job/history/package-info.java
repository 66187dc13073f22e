/**
 * Stores the execution history and pause state of each job.
 * {@link io.dlock.internal.job.history.JobStateRepository} reads and writes this state,
 * and {@link io.dlock.internal.job.history.ExecutionPlanner} derives the next execution
 * from it.
 */
@NullMarked
package io.dlock.internal.job.history;

import org.jspecify.annotations.NullMarked;
