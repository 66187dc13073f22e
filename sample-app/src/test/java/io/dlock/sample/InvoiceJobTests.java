package io.dlock.sample;

import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.test.context.bean.override.mockito.MockitoBean;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link InvoiceJob}.
 */
@SpringBootTest(classes = { EmptyApplication.class, InvoiceJob.class, AccountService.class, InvoiceRepository.class },
		properties = "dlock.store=memory")
@MockitoBean(types = InvoicePrinter.class)
class InvoiceJobTests {

	@Test
	void backlogIsSentInBatchesOldestFirst(@Autowired InvoiceJob job, @Autowired InvoiceRepository invoices,
			@Autowired JdbcTemplate jdbc) throws InterruptedException {
		jdbc.update("INSERT INTO invoice (customer, amount) SELECT 'Hotel', x FROM SYSTEM_RANGE(1, 22)");
		job.sendInvoices();
		assertThat(invoices.findOpen(100)).extracting(Invoice::amount).containsExactly(21, 22);
		job.sendInvoices();
		assertThat(invoices.findOpen(100)).isEmpty();
	}

}
