/**
 * Runs methods that have ShedLock's annotation under dlock's locks. ShedLock is optional.
 */
@NullMarked
package io.dlock.internal.shedlock;

import org.jspecify.annotations.NullMarked;
