package io.dlock.test;

import io.dlock.internal.testsupport.InMemoryLocks;

import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/**
 * Defines the {@link TestLocks} bean. The auto-configuration imports this class by name
 * if {@code dlock.store} is {@code memory}.
 */
@Configuration(value = "dlockTestLocksConfiguration", proxyBeanMethods = false)
class TestLocksConfiguration {

	/** The bean has no destroy method because the context closes the underlying locks. */
	@Bean(destroyMethod = "")
	TestLocks dlockTestLocks(InMemoryLocks locks) {
		return new TestLocks(locks);
	}

}
