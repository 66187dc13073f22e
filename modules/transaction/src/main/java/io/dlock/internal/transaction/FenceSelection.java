package io.dlock.internal.transaction;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;

import javax.sql.DataSource;

import io.dlock.internal.fence.CommitGate;
import io.dlock.internal.fence.CommitGate.Coverage;
import io.dlock.internal.fence.Fence;
import io.dlock.internal.fence.IdleTimeout;
import io.dlock.internal.fence.PlainPool;
import io.dlock.internal.fence.TransactionFence;
import io.dlock.internal.fence.TransactionResources;
import org.jspecify.annotations.Nullable;

/**
 * Selects the fence of each data source: its table for the connections to which that
 * applies, and otherwise a commit gate. A data source that is not a {@link PlainPool} has
 * no gate, unless the application has asked for gates or has given it a table. This class
 * is thread-safe.
 */
final class FenceSelection {

	private final Supplier<List<TransactionFence>> tables;

	/** One gate for the data source of each transaction manager. */
	private final List<TransactionFence> gates = new CopyOnWriteArrayList<>();

	private final List<TransactionFence> idleTimeouts = new CopyOnWriteArrayList<>();

	private final GatePolicy policy;

	private final @Nullable String storeTable;

	private volatile boolean tablesSuffice = true;

	FenceSelection(Supplier<List<TransactionFence>> tables, GatePolicy policy, @Nullable String storeTable) {
		this.tables = tables;
		this.policy = policy;
		this.storeTable = storeTable;
	}

	void keepGatesBesideTables() {
		this.tablesSuffice = false;
	}

	/** Returns false if some holders commit without a table, as those of R2DBC do. */
	boolean tablesSuffice() {
		return this.tablesSuffice;
	}

	@SuppressWarnings("ReferenceEquality") // Spring binds a pool by identity.
	synchronized void register(Object manager, String name) {
		DataSource dataSource = (this.policy != GatePolicy.NEVER) ? TransactionResources.dataSource(manager) : null;
		if (dataSource != null && this.gates.stream().noneMatch((gate) -> gate.dataSource() == dataSource)) {
			String optIn = (this.policy == GatePolicy.IF_TESTED) ? optIn() : null;
			Coverage covered = (connection) -> this.tablesSuffice
					&& TransactionFence.anyAppliesTo(tables(), dataSource, connection);
			this.gates.add(whereEnabled(new CommitGate(name, dataSource, optIn, covered), dataSource));
			this.idleTimeouts.add(whereEnabled(new IdleTimeout(name, optIn, covered), dataSource));
		}
	}

	private TransactionFence whereEnabled(Fence fence, DataSource dataSource) {
		boolean enabled = !fence.isDefault() || PlainPool.findObstacle(dataSource) == null;
		return new TransactionFence(
				() -> (enabled || tables().stream().map(TransactionFence::dataSource).anyMatch(dataSource::equals))
						? fence : null,
				dataSource);
	}

	/**
	 * Returns the setting that fences any data source. Advisory locks would not exclude
	 * an instance that uses the store's table.
	 */
	String optIn() {
		return (this.storeTable != null)
				? "dlock.fence.table=" + this.storeTable + ", which every target database must then have"
				: "dlock.fence.advisory-locks=true or, for a database without advisory locks, dlock.fence.table";
	}

	/** Returns whether the application expects its transactions to be fenced. */
	boolean isEnabled() {
		return this.policy != GatePolicy.NEVER || this.storeTable != null || !tables().isEmpty();
	}

	List<TransactionFence> tables() {
		return this.tables.get();
	}

	List<TransactionFence> gates() {
		return this.gates;
	}

	/**
	 * Returns what keeps a vanished host from locking the rows of the tables for hours.
	 */
	List<TransactionFence> idleTimeouts() {
		return tables().isEmpty() ? List.of() : this.idleTimeouts;
	}

}
