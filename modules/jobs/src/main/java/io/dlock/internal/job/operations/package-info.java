/**
 * Describes, starts, pauses and cancels jobs on behalf of operators, and polls for
 * executions that no trigger will start.
 * <p>
 * Every five seconds, {@code JobPoller} picks up whatever has been due for more than a
 * second, oldest first. That second favors the regular trigger, since a job may read the
 * date from its local clock.
 */
@NullMarked
package io.dlock.internal.job.operations;

import org.jspecify.annotations.NullMarked;
