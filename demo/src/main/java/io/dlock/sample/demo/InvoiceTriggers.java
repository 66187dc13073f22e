package io.dlock.sample.demo;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;

import org.h2.tools.TriggerAdapter;

/**
 * The H2 triggers that record waiting invoices and duplicates, so that the cost of a poll
 * does not grow with the outbox. They run in the transaction of the insert, so their rows
 * are committed or rolled back with it.
 */
public final class InvoiceTriggers {

	private InvoiceTriggers() {
	}

	private static int update(Connection connection, String sql, long invoice) throws SQLException {
		try (PreparedStatement statement = connection.prepareStatement(sql)) {
			statement.setLong(1, invoice);
			return statement.executeUpdate();
		}
	}

	/** Records that a new invoice is waiting. */
	public static final class Created extends TriggerAdapter {

		@Override
		public void fire(Connection connection, ResultSet oldRow, ResultSet newRow) throws SQLException {
			update(connection, "INSERT INTO demo_waiting VALUES (?)", newRow.getLong("id"));
		}

	}

	/**
	 * Records a delivery. A second delivery under a lock counts against dlock, even if
	 * the invoice was also sent without one.
	 */
	public static final class Sent extends TriggerAdapter {

		@Override
		public void fire(Connection connection, ResultSet oldRow, ResultSet newRow) throws SQLException {
			long invoice = newRow.getLong("invoice");
			// If several instances send the invoice concurrently, only one deletes the
			// row.
			if (update(connection, "DELETE FROM demo_waiting WHERE invoice = ?", invoice) > 0) {
				return;
			}
			String sql = (newRow.getObject("token") != null)
					? "INSERT INTO demo_duplicate SELECT ?1, COUNT(token) > 1 FROM outbox WHERE invoice = ?1"
					: "INSERT INTO demo_duplicate VALUES (?, FALSE)";
			update(connection, sql, invoice);
		}

	}

}
