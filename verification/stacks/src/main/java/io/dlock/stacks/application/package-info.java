/**
 * The application that runs on every stack. It moves money between accounts, and depends
 * only on Spring's transactions and dlock's annotation.
 */
@NullMarked
package io.dlock.stacks.application;

import org.jspecify.annotations.NullMarked;
