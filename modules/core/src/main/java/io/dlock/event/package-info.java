/**
 * Application events that report the lifecycle of this instance's locks. See
 * {@link io.dlock.event.LockEvent}. Their constructors may change in any release.
 */
@NullMarked
package io.dlock.event;

import org.jspecify.annotations.NullMarked;
