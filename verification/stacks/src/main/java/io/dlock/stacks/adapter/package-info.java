/**
 * Connects the application to one library per class. An application loads only the
 * adapters that its stack names.
 */
@NullMarked
package io.dlock.stacks.adapter;

import org.jspecify.annotations.NullMarked;
