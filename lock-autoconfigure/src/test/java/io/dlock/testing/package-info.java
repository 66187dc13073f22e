/**
 * Fixtures that do not depend on dlock: real servers, and proxies that inject network
 * faults.
 */
@NullMarked
package io.dlock.testing;

import org.jspecify.annotations.NullMarked;
