/**
 * The recipes of {@code docs/recipes.md} and the other guides, and tests for their
 * behaviour. The package is outside the component scan of the sample application.
 */
@NullMarked
package io.dlock.recipes;

import org.jspecify.annotations.NullMarked;
