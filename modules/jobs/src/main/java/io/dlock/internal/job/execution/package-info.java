/**
 * Handles calls to job methods: claims the execution that is due, invokes the method
 * under its lock, and records the outcome. The entry point is
 * {@link io.dlock.internal.job.execution.JobInterceptor}.
 */
@NullMarked
package io.dlock.internal.job.execution;

import org.jspecify.annotations.NullMarked;
