/**
 * Connects jobs to Spring's scheduler. Each scheduled task becomes a
 * {@link io.dlock.internal.job.scheduling.JobTask}, whose firings mark the calls of jobs
 * as scheduled.
 */
@NullMarked
package io.dlock.internal.job.scheduling;

import org.jspecify.annotations.NullMarked;
