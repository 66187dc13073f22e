/**
 * Lock store that keeps its state in the memory of this process, for development and
 * tests.
 */
@NullMarked
package io.dlock.internal.store.memory;

import org.jspecify.annotations.NullMarked;
