/**
 * Reads and validates {@link io.dlock.annotation.SingletonJob}. Each job is described by
 * a {@link io.dlock.internal.job.definition.JobDefinition}, which is registered in the
 * {@link io.dlock.internal.job.definition.JobCatalog}.
 */
@NullMarked
package io.dlock.internal.job.definition;

import org.jspecify.annotations.NullMarked;
