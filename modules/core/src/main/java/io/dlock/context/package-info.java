/**
 * Access to the locks and the job execution of the annotated method or callback that is
 * running on the current thread.
 */
@NullMarked
package io.dlock.context;

import org.jspecify.annotations.NullMarked;
