/**
 * Locks for Reactor pipelines and Kotlin coroutines. Requires {@code reactor-core}.
 */
@NullMarked
package io.dlock.reactive;

import org.jspecify.annotations.NullMarked;
