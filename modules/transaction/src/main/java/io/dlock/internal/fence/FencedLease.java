package io.dlock.internal.fence;

import io.dlock.Lease;

/**
 * A lease together with its row in the fence table of one database.
 *
 * @param id the ID of the row
 */
record FencedLease(Lease lease, String id, FenceState state) {

	long token() {
		return this.lease.fencingToken();
	}

}
