/**
 * Startup checks and hints, the validation of property names, failure analyzers, and the
 * host name that identifies an instance in logs.
 */
@NullMarked
package io.dlock.internal.diagnostics;

import org.jspecify.annotations.NullMarked;
