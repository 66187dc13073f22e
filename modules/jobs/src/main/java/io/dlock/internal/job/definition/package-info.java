/**
 * Reads and validates {@link io.dlock.annotation.SingletonJob}. The result is a
 * {@link io.dlock.internal.job.definition.JobDefinition} for each job in the
 * {@link io.dlock.internal.job.definition.JobCatalog}.
 */
@NullMarked
package io.dlock.internal.job.definition;

import org.jspecify.annotations.NullMarked;
