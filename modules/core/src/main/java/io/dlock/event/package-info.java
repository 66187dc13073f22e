/**
 * Application events that report the lifecycle of this instance's locks. See
 * {@link io.dlock.event.LockEvent}.
 */
@NullMarked
package io.dlock.event;

import org.jspecify.annotations.NullMarked;
