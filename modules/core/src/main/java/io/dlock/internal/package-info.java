/**
 * Implementation of dlock. Nothing in this package or its subpackages is API, and any of
 * it can change in any release. {@code docs/internals/design.md} lists the packages of
 * all modules.
 */
@NullMarked
package io.dlock.internal;

import org.jspecify.annotations.NullMarked;
