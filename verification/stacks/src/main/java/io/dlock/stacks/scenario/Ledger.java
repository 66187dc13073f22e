package io.dlock.stacks.scenario;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;

import io.dlock.stacks.application.Transfer;

/**
 * The ten accounts of one scenario, and the balances that its calls should produce. No
 * account is used by two scenarios, so no cache has to be cleared. This class is
 * thread-safe.
 */
final class Ledger {

	static final int ACCOUNTS = 10;

	private final long firstId;

	private final long[] expected = new long[ACCOUNTS];

	private final List<String> failures = new ArrayList<>();

	Ledger(long firstId) {
		this.firstId = firstId;
	}

	/** Returns the ID of one of the ten accounts. */
	long account(int index) {
		return this.firstId + index;
	}

	Transfer transfer(int target, int source) {
		return new Transfer(account(target), account(source));
	}

	void call(Consumer<Transfer> method, Transfer transfer) {
		call(() -> method.accept(transfer), List.of(transfer));
	}

	/** Makes a call, and expects all of its transfers to be stored unless it fails. */
	void call(Runnable call, List<Transfer> transfers) {
		try {
			call.run();
			transfers.forEach(this::expect);
		}
		catch (RuntimeException | LinkageError ex) {
			addFailure(ex);
		}
	}

	private synchronized void expect(Transfer transfer) {
		for (long source : transfer.sources()) {
			this.expected[(int) (source - this.firstId)]--;
			this.expected[(int) (transfer.target() - this.firstId)]++;
		}
	}

	private synchronized void addFailure(Throwable failure) {
		StringWriter trace = new StringWriter();
		failure.printStackTrace(new PrintWriter(trace));
		this.failures.add(trace.toString());
	}

	synchronized Outcome outcome(AccountTable table) throws SQLException {
		return new Outcome(List.copyOf(this.failures), Arrays.stream(this.expected).boxed().toList(),
				table.balances(this.firstId, ACCOUNTS));
	}

}
