/**
 * Startup checks and hints, the validation of property names, and failure analyzers.
 */
@NullMarked
package io.dlock.internal.diagnostics;

import org.jspecify.annotations.NullMarked;
