package io.dlock.autoconfigure;

import java.util.List;

import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.core.RegistrySettings;
import io.dlock.internal.job.execution.ExecutionClaimer;
import io.dlock.internal.lifecycle.ContextEventDispatcher;
import io.dlock.internal.lifecycle.RegistryLifecycle;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.memory.InMemoryLockStore;
import io.dlock.internal.testsupport.ContextLocksResetter;
import io.dlock.internal.testsupport.InMemoryLocks;
import io.dlock.internal.worker.WorkerSupervisor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.ImportSelector;
import org.springframework.core.type.AnnotationMetadata;

/**
 * Configures the in-memory store. If the test module is present, it supplies the store
 * and the clock, so that tests can control them.
 */
@Configuration(proxyBeanMethods = false)
class MemoryStoreConfiguration {

	private static final Logger logger = LoggerFactory.getLogger(MemoryStoreConfiguration.class);

	/** Spring registers nested classes first, so the condition sees the test support. */
	@Bean
	@ConditionalOnMissingBean({ LockStore.class, TestRegistry.class })
	InMemoryLockStore dlockLockStore(DlockProperties properties) {
		checkStore(properties);
		return new InMemoryLockStore(System::nanoTime);
	}

	private static void checkStore(DlockProperties properties) {
		new DlockPropertiesValidator(properties).checkStore(DlockProperties.Store.MEMORY);
		logger.warn("dlock.store is memory: other processes do not see the locks. Do not use it in production");
	}

	@Configuration(proxyBeanMethods = false)
	@ConditionalOnClass(InMemoryLocks.class)
	@Import(TestLocksSelector.class)
	static class TestSupportConfiguration {

		@Bean
		@ConditionalOnMissingBean
		InMemoryLocks dlockInMemoryLocks(RegistrySettings settings, DlockProperties properties,
				ContextEventDispatcher events, ExecutionClaimer claimer) {
			checkStore(properties);
			InMemoryLocks locks = new InMemoryLocks(settings, List.of(events::dispatch));
			locks.setResetListener(claimer.repository()::reset);
			return locks;
		}

		@Bean
		TestRegistry dlockTestRegistry(InMemoryLocks locks) {
			return new TestRegistry(locks.registry());
		}

		@Bean
		ContextLocksResetter dlockLocksResetter(InMemoryLocks locks, ObjectProvider<RegistryLifecycle> lifecycle,
				WorkerSupervisor workers, DlockProperties properties) {
			return new ContextLocksResetter(locks, lifecycle, workers, properties.leaderElection().keys());
		}

	}

	/**
	 * Imports the package-private configuration of {@code TestLocks}. A separate
	 * auto-configuration would be missing from test slices that import only dlock's.
	 */
	static class TestLocksSelector implements ImportSelector {

		@Override
		public String[] selectImports(AnnotationMetadata importing) {
			return new String[] { "io.dlock.test.TestLocksConfiguration" };
		}

	}

	/** The registry that the test support has created. */
	record TestRegistry(DefaultLockRegistry registry) {

	}

}
