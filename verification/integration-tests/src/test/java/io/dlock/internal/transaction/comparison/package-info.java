/**
 * Tests that dlock is never worse than an ordinary lock.
 * <p>
 * {@code ProgramGenerator} combines transactions, statements, locks and callbacks at
 * random. {@code Comparison} runs each {@code Program} with a {@code ReentrantLock},
 * which is the control, and with dlock. The results must be equal, unless dlock has
 * refused a lock or a commit. The {@code TransactionModel} then decides whether the
 * documentation allows that refusal, and the control runs again with the same refusal in
 * the same place. The model also tells whether row locks could deadlock, which is the
 * only excuse for a stall.
 */
@NullMarked
package io.dlock.internal.transaction.comparison;

import org.jspecify.annotations.NullMarked;
