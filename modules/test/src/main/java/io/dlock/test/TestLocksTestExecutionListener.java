package io.dlock.test;

import io.dlock.internal.testsupport.ContextLocksResetter;

import org.springframework.test.context.TestContext;
import org.springframework.test.context.support.AbstractTestExecutionListener;

/**
 * Resets the {@link TestLocks} bean after each test method, or after the last of several
 * that overlap.
 */
class TestLocksTestExecutionListener extends AbstractTestExecutionListener {

	/**
	 * Places the reset after the end of the test transaction (4000) and before
	 * {@code @DirtiesContext} closes the context (3000).
	 */
	@Override
	public int getOrder() {
		return 3500;
	}

	@Override
	public void beforeTestMethod(TestContext test) {
		if (test.hasApplicationContext()) {
			test.getApplicationContext()
				.getBeanProvider(ContextLocksResetter.class)
				.ifAvailable(ContextLocksResetter::beforeTest);
		}
	}

	@Override
	public void afterTestMethod(TestContext test) {
		if (test.hasApplicationContext()) {
			test.getApplicationContext()
				.getBeanProvider(ContextLocksResetter.class)
				.ifAvailable(ContextLocksResetter::afterTest);
		}
	}

}
