/**
 * Soak tests, in which several processes contend for locks under random faults.
 */
@NullMarked
package io.dlock.soak;

import org.jspecify.annotations.NullMarked;
