/**
 * Describes, starts, pauses and cancels jobs on behalf of operators, and polls for
 * executions that no trigger will start.
 */
@NullMarked
package io.dlock.internal.job.operations;

import org.jspecify.annotations.NullMarked;
