/**
 * Fault injection tests with complete applications. {@code verification/README.md} maps
 * each fault to its tests.
 */
@NullMarked
package io.dlock.faults;

import org.jspecify.annotations.NullMarked;
