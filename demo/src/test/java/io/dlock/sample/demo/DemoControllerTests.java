package io.dlock.sample.demo;

import io.dlock.sample.Invoice;
import io.dlock.sample.InvoiceRepository;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link DemoController}.
 */
@SpringBootTest(properties = "dlock.store=memory")
class DemoControllerTests {

	@Test
	@Transactional
	void duplicateUnderLockCountsEvenIfInvoiceWasAlsoSentWithoutLock(@Autowired DemoController controller,
			@Autowired InvoiceRepository invoices) {
		Invoice invoice = invoices.create("Hotel", 100);
		invoices.send(invoice, 1L);
		invoices.send(invoice, 2L);
		invoices.send(invoice, null);
		invoices.send(invoice, null);
		assertThat(controller.state().duplicatesWithDlock()).isEqualTo(1);
		assertThat(controller.state().duplicatesWithoutDlock()).isEqualTo(2);
	}

}
