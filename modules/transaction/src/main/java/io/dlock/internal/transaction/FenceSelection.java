package io.dlock.internal.transaction;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;

import io.dlock.internal.fence.CommitGate;
import io.dlock.internal.fence.TransactionFence;

/**
 * Selects the fence of each data source: its table if it has one, and otherwise a commit
 * gate. This class is thread-safe.
 */
final class FenceSelection {

	private final Supplier<List<TransactionFence>> tables;

	/** One gate for the data source of each transaction manager. */
	private final List<TransactionFence> gates = new CopyOnWriteArrayList<>();

	private final List<TransactionFence> idleTimeouts = new CopyOnWriteArrayList<>();

	private final boolean gatesEnabled;

	private volatile boolean tablesSuffice = true;

	FenceSelection(Supplier<List<TransactionFence>> tables, boolean gatesEnabled) {
		this.tables = tables;
		this.gatesEnabled = gatesEnabled;
	}

	void keepGatesBesideTables() {
		this.tablesSuffice = false;
	}

	/** Returns false if some holders commit without a table, as those of R2DBC do. */
	boolean tablesSuffice() {
		return this.tablesSuffice;
	}

	synchronized void register(Object manager, String name) {
		TransactionFence gate = this.gatesEnabled ? TransactionFence.gateFor(manager, name) : null;
		if (gate != null && !covers(this.gates, gate)) {
			this.gates.add(gate);
			this.idleTimeouts
				.add(new TransactionFence(CommitGate.withoutLocks(name, gate.dataSource()), gate.dataSource()));
		}
	}

	/** Returns whether the application expects its transactions to be fenced. */
	boolean isEnabled() {
		return this.gatesEnabled || !tables().isEmpty();
	}

	List<TransactionFence> tables() {
		return this.tables.get();
	}

	List<TransactionFence> gates() {
		List<TransactionFence> tables = this.tablesSuffice ? tables() : List.of();
		return tables.isEmpty() ? this.gates : this.gates.stream().filter((gate) -> !covers(tables, gate)).toList();
	}

	/**
	 * Returns what keeps a vanished host from locking the rows of the tables for hours.
	 */
	List<TransactionFence> idleTimeouts() {
		List<TransactionFence> tables = this.tablesSuffice ? tables() : List.of();
		return tables.isEmpty() ? List.of()
				: this.idleTimeouts.stream().filter((timeout) -> covers(tables, timeout)).toList();
	}

	@SuppressWarnings("ReferenceEquality") // Spring binds a pool by identity.
	private static boolean covers(List<TransactionFence> fences, TransactionFence gate) {
		return fences.stream().anyMatch((fence) -> fence.dataSource() == gate.dataSource());
	}

}
