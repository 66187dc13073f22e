/**
 * Runs a call of a job, starting in
 * {@link io.dlock.internal.job.execution.JobInterceptor}: claims the execution that is
 * due, invokes the method under its lock, and records the outcome.
 */
@NullMarked
package io.dlock.internal.job.execution;

import org.jspecify.annotations.NullMarked;
