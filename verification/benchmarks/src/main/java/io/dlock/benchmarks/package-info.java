/**
 * Benchmarks that compare dlock with other distributed lock libraries.
 */
@NullMarked
package io.dlock.benchmarks;

import org.jspecify.annotations.NullMarked;
