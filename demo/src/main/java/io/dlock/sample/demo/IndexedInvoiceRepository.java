package io.dlock.sample.demo;

import java.util.List;

import io.dlock.sample.Invoice;
import io.dlock.sample.InvoiceRepository;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Primary;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.stereotype.Repository;

/**
 * Finds open invoices in the table that {@link InvoiceTriggers} maintains. The sample's
 * query reads every invoice, and the demo creates 43,000 a day.
 */
@Repository
@Primary
class IndexedInvoiceRepository extends InvoiceRepository {

	private final JdbcClient jdbc;

	IndexedInvoiceRepository(JdbcClient jdbc, @Value("${dlock.instance-id}") String sender) {
		super(jdbc, sender);
		this.jdbc = jdbc;
	}

	@Override
	public List<Invoice> findOpen(int limit) {
		String sql = """
				SELECT i.* FROM (SELECT invoice FROM demo_waiting ORDER BY invoice LIMIT ?) w
				LEFT JOIN invoice i ON i.id = w.invoice ORDER BY w.invoice""";
		return this.jdbc.sql(sql).param(limit).query(Invoice.class).list();
	}

}
