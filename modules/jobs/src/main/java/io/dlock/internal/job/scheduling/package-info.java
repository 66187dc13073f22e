/**
 * Connects jobs to Spring's scheduler. Each scheduled task is wrapped in a
 * {@link io.dlock.internal.job.scheduling.JobTask}, so that a scheduled call to a job can
 * be distinguished from a direct call.
 */
@NullMarked
package io.dlock.internal.job.scheduling;

import org.jspecify.annotations.NullMarked;
