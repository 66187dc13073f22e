package io.dlock.test;

import java.util.function.Consumer;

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
		withResetter(test, ContextLocksResetter::beforeTest);
	}

	@Override
	public void afterTestMethod(TestContext test) {
		withResetter(test, ContextLocksResetter::afterTest);
	}

	private static void withResetter(TestContext test, Consumer<ContextLocksResetter> action) {
		if (test.hasApplicationContext()) {
			test.getApplicationContext().getBeanProvider(ContextLocksResetter.class).ifAvailable(action);
		}
	}

}
