/**
 * Records what the nodes of a test observe, and checks that history against the lock
 * invariants.
 */
@NullMarked
package io.dlock.history;

import org.jspecify.annotations.NullMarked;
