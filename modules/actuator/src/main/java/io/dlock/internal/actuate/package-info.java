/**
 * Actuator support for locks and jobs: the {@code dlock} endpoint and its dashboard,
 * health information and Micrometer meters.
 */
@NullMarked
package io.dlock.internal.actuate;

import org.jspecify.annotations.NullMarked;
