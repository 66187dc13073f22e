/**
 * Runs three instances of the sample application and serves a page for observing, killing
 * and pausing them. An application that uses dlock needs none of this code. The package
 * is below that of the sample, whose component scan therefore finds its beans.
 */
@NullMarked
package io.dlock.sample.demo;

import org.jspecify.annotations.NullMarked;
