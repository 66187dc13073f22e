package io.dlock.internal.fence;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Collection;
import java.util.List;

import io.dlock.Lease;
import io.dlock.internal.fence.CommitGate.Coverage;
import io.dlock.internal.sql.AdvisoryLocks;
import org.jspecify.annotations.Nullable;

/**
 * Sets the idle timeout of the commits that a fence table covers, so that a vanished host
 * does not lock the table's rows for hours. This class is thread-safe.
 */
public final class IdleTimeout extends AdvisoryFence {

	private final Coverage tables;

	/** The arguments are those of a {@link CommitGate}. */
	public IdleTimeout(String managerName, @Nullable String optIn, Coverage tables) {
		super(new GateHealth(managerName, GateHealth.VANISHED_HOST), optIn);
		this.tables = tables;
	}

	@Override
	public boolean appliesTo(Connection connection, boolean routed) throws SQLException {
		return this.tables.covers(connection);
	}

	@Override
	public void prepare(Connection connection, Collection<? extends Lease> leases, Scope scope) {
	}

	/** Once the statement has succeeded, it can share the table's request. */
	@Override
	Result beforeCommit(Commit commit, Connection connection, AdvisoryLocks locks) throws SQLException {
		return (!locks.belongToSession() && this.health.isVerified(database(connection))) ? Result.LEFT_TO_TABLE
				: lock(commit, connection, locks, List.of());
	}

}
