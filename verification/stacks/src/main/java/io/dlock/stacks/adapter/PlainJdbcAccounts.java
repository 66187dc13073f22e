package io.dlock.stacks.adapter;

import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;

import io.dlock.stacks.application.Accounts;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.DefaultTransactionStatus;

/**
 * Accesses the accounts without Spring JDBC, through a transaction manager like those of
 * NoSQL stores and message brokers. It has one connection, and is not thread-safe.
 */
public class PlainJdbcAccounts extends AbstractPlatformTransactionManager implements Accounts, AutoCloseable {

	private final Connection connection;

	private boolean active;

	PlainJdbcAccounts(@Value("${shop.url}") String url) throws SQLException {
		this.connection = DriverManager.getConnection(url);
	}

	@Override
	public long balance(long id) {
		try (Statement statement = this.connection.createStatement();
				ResultSet row = statement.executeQuery("SELECT balance FROM account WHERE id = " + id)) {
			row.next();
			return row.getLong(1);
		}
		catch (SQLException ex) {
			throw new IllegalStateException(ex);
		}
	}

	@Override
	public void setBalance(long id, long balance) {
		execute("UPDATE account SET balance = %s WHERE id = %s".formatted(balance, id));
	}

	@Override
	public void add(long id, long amount) {
		execute("UPDATE account SET balance = balance + %s WHERE id = %s".formatted(amount, id));
	}

	@Override
	protected Object doGetTransaction() {
		return new Object();
	}

	@Override
	protected boolean isExistingTransaction(Object transaction) {
		return this.active;
	}

	@Override
	protected void doBegin(Object transaction, TransactionDefinition definition) {
		execute("BEGIN");
		this.active = true;
	}

	@Override
	protected void doCommit(DefaultTransactionStatus status) {
		execute("COMMIT");
	}

	@Override
	protected void doRollback(DefaultTransactionStatus status) {
		execute("ROLLBACK");
	}

	@Override
	protected void doCleanupAfterCompletion(Object transaction) {
		this.active = false;
	}

	private void execute(String sql) {
		try (Statement statement = this.connection.createStatement()) {
			statement.execute(sql);
		}
		catch (SQLException ex) {
			throw new IllegalStateException(ex);
		}
	}

	@Override
	public void close() throws SQLException {
		this.connection.close();
	}

}
