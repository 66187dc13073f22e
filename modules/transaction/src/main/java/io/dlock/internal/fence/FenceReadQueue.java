package io.dlock.internal.fence;

import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

import io.dlock.internal.sql.Query;

/**
 * Pending reads of the fence table on the store's connection. They are batched, so that
 * many transactions that begin at the same time do not delay renewals. Confined to the
 * thread of the JDBC store.
 */
public final class FenceReadQueue {

	private static final int MAX_BATCH_SIZE = 1000;

	private final String fenceTable;

	private final List<Read> pending = new ArrayList<>();

	public FenceReadQueue(String fenceTable) {
		this.fenceTable = fenceTable;
	}

	public void add(String id, CompletableFuture<FenceRow> result) {
		this.pending.add(new Read(id, result));
	}

	/** Completes all pending reads, exceptionally if the query fails. */
	public void run(Query query) {
		while (!this.pending.isEmpty()) {
			List<Read> batch = this.pending.subList(0, Math.min(MAX_BATCH_SIZE, this.pending.size()));
			try {
				Map<String, FenceRow> rows = select(query, batch.stream().map(Read::id).toList());
				batch.forEach((read) -> read.result().complete(rows.getOrDefault(read.id(), FenceRow.MISSING)));
			}
			catch (SQLException ex) {
				batch.forEach((read) -> read.result().completeExceptionally(ex));
			}
			batch.clear();
		}
	}

	private Map<String, FenceRow> select(Query query, List<String> ids) throws SQLException {
		try (Statement statement = query.execute(FenceTable.selectSql(this.fenceTable, ids.size()), ids)) {
			return FenceRow.byId(statement.getResultSet());
		}
	}

	private record Read(String id, CompletableFuture<FenceRow> result) {
	}

}
