package io.dlock.internal.core;

import io.dlock.DistributedLock;
import io.dlock.DistributedReadWriteLock;

/**
 * The default {@link DistributedReadWriteLock}. The store coordinates the two locks
 * through their common key.
 */
record DefaultReadWriteLock(DistributedLock readLock, DistributedLock writeLock) implements DistributedReadWriteLock {
}
