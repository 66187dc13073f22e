package io.dlock.testing;

import io.dlock.internal.testsupport.ContextLocksResetter;
import io.dlock.internal.transaction.SpringTransactionBinding;

import org.springframework.test.context.TestContext;
import org.springframework.test.context.support.AbstractTestExecutionListener;

/**
 * Resets the in-memory locks after each test method, and prevents test transactions from
 * retaining locks. It stands in for the listener in lock-test, which depends on this
 * module and is therefore not available here.
 */
class ResetLocksTestExecutionListener extends AbstractTestExecutionListener {

	@Override
	public int getOrder() {
		return 3500;
	}

	@Override
	public void beforeTestMethod(TestContext test) {
		if (test.hasApplicationContext()) {
			String transactionName = test.getTestClass().getName() + "." + test.getTestMethod().getName();
			test.getApplicationContext()
				.getBeanProvider(SpringTransactionBinding.class)
				.ifAvailable((binding) -> binding.exclude(transactionName));
		}
	}

	@Override
	public void afterTestMethod(TestContext test) {
		if (test.hasApplicationContext()) {
			test.getApplicationContext()
				.getBeanProvider(ContextLocksResetter.class)
				.ifAvailable(ContextLocksResetter::reset);
		}
	}

}
