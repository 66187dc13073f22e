package io.dlock.internal.transaction;

import java.time.Duration;

import org.jspecify.annotations.Nullable;

/**
 * The settings of a {@link SpringTransactionBinding}.
 *
 * @param releaseTimeout how long a completed transaction waits for the release of its
 * locks
 * @param revalidation whether to revalidate the leases of a commit that no fence table
 * checks
 * @param commitGates where the next holder of a lock waits for a commit on a data source
 * without a fence table. Requires Spring JDBC
 * @param storeTable the name of the JDBC store's fence table, or null for another store
 * @param entityCheck whether to reject the use of stale JPA entities under a lock.
 * Requires Spring ORM
 * @param lateLocks what happens to a lock that is younger than its transaction's snapshot
 */
public record BindingSettings(Duration releaseTimeout, boolean revalidation, GatePolicy commitGates,
		@Nullable String storeTable, boolean entityCheck, LateLockPolicy lateLocks) {
}
