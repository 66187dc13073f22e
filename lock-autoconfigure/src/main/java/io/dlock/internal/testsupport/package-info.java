/**
 * Support for tests: a complete lock registry in memory, with an adjustable clock and a
 * store that injects faults. {@link io.dlock.internal.testsupport.InMemoryLocks} backs
 * {@code dlock.store=memory} and the public {@code TestLocks} in lock-test. It is in the
 * library because many of the library's own tests use it.
 */
@NullMarked
package io.dlock.internal.testsupport;

import org.jspecify.annotations.NullMarked;
