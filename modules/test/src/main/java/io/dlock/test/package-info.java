/**
 * Support for testing code that uses dlock, without Redis or a database. See
 * {@link io.dlock.test.TestLocks}.
 */
@NullMarked
package io.dlock.test;

import org.jspecify.annotations.NullMarked;
