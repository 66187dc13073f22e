/**
 * Ties the registry, its events and the start of jobs and workers to the application
 * context. Start with {@link io.dlock.internal.lifecycle.RegistryLifecycle}.
 */
@NullMarked
package io.dlock.internal.lifecycle;

import org.jspecify.annotations.NullMarked;
