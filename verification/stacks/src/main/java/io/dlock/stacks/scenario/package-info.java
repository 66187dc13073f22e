/**
 * Runs the scenarios in the JVM of a stack, and reports what has happened. The tests make
 * the assertions, so that this JVM needs no test library.
 */
@NullMarked
package io.dlock.stacks.scenario;

import org.jspecify.annotations.NullMarked;
