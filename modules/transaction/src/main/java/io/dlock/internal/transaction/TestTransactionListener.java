package io.dlock.internal.transaction;

import io.dlock.internal.core.TransactionBinding;

import org.springframework.test.context.TestContext;
import org.springframework.test.context.support.AbstractTestExecutionListener;

/**
 * Keeps locks out of the transaction of a {@code @Transactional} test. That transaction
 * spans the whole test, so its fixtures would make every lock late, and other threads
 * could never acquire its locks. Only Spring's TestContext framework loads this class.
 */
class TestTransactionListener extends AbstractTestExecutionListener {

	/** Precedes the beginning of the test transaction (4000). */
	@Override
	public int getOrder() {
		return 3500;
	}

	@Override
	public void beforeTestMethod(TestContext test) {
		if (test.hasApplicationContext()) {
			String transactionName = test.getTestClass().getName() + "." + test.getTestMethod().getName();
			test.getApplicationContext()
				.getBeanProvider(TransactionBinding.class)
				.forEach((binding) -> binding.exclude(transactionName));
		}
	}

}
