/**
 * Support for tests: a complete lock registry in memory, with an adjustable clock and a
 * store that injects faults. {@link io.dlock.internal.testsupport.InMemoryLocks} backs
 * the public {@link io.dlock.test.TestLocks}.
 */
@NullMarked
package io.dlock.internal.testsupport;

import org.jspecify.annotations.NullMarked;
