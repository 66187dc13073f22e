/**
 * Runs the application on each stack, and checks the rows that it has stored.
 */
@NullMarked
package io.dlock.stacks;

import org.jspecify.annotations.NullMarked;
