package io.dlock.sample.demo;

import java.util.List;
import java.util.stream.Stream;

import io.dlock.sample.Invoice;
import io.dlock.sample.InvoiceRepository;
import io.dlock.sample.demo.DemoController.WaitingInvoice;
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

	@Test
	@Transactional
	void waitingInvoicesIncludeThoseThatAreNotVisible(@Autowired DemoController controller,
			@Autowired InvoiceRepository invoices) {
		List<Long> ids = Stream.generate(() -> invoices.create("Hotel", 100).id()).limit(30).toList();
		Invoice sent = invoices.create("Hotel", 100);
		invoices.send(sent, 1L);
		assertThat(controller.state().waiting()).extracting(WaitingInvoice::id)
			.containsAll(ids)
			.doesNotContain(sent.id());
	}

}
