package io.dlock.autoconfigure;

import java.lang.ref.Reference;
import java.lang.ref.WeakReference;
import java.util.UUID;

import javax.sql.DataSource;

import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.annotation.WithLock;
import io.dlock.context.CurrentLock;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.beans.CachedIntrospectionResults;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.autoconfigure.context.LifecycleAutoConfiguration;
import org.springframework.boot.jdbc.DataSourceBuilder;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.OverridingClassLoader;
import org.springframework.core.SmartClassLoader;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

/**
 * Tests that a closed context can be collected, as DevTools requires, although the thread
 * that has used it lives on.
 */
@Tag("slow")
class ClosedContextTests {

	@Test
	void contextIsCollectedAfterLockedTransaction() {
		awaitCollection(runAndClose(Payments.class, getClass().getClassLoader()));
	}

	@Test
	void contextIsCollectedIfBeanNeverClosesItsLease() {
		awaitCollection(runAndClose(Owner.class, getClass().getClassLoader()));
	}

	@Test
	void classesOfLockedBeansAreCollected() throws ClassNotFoundException {
		assumeTrue(Runtime.getRuntime().maxMemory() < 8L * Integer.MAX_VALUE, "Requires a heap of less than 16 GB");
		Reference<?> loader = runReloaded();
		await().until(() -> {
			clearSoftReferences();
			return loader.refersTo(null);
		});
	}

	private Reference<?> runReloaded() throws ClassNotFoundException {
		ClassLoader loader = new ReloadingClassLoader();
		Class<?> bean = loader.loadClass(Payments.class.getName());
		assertThat(bean).isNotEqualTo(Payments.class);
		runAndClose(bean, loader);
		CachedIntrospectionResults.clearClassLoader(loader);
		return new WeakReference<>(loader);
	}

	private static Reference<?> runAndClose(Class<?> bean, ClassLoader loader) {
		try (var context = new AnnotationConfigApplicationContext()) {
			TestPropertyValues
				.of("dlock.store=jdbc", "spring.application.name=shop", "dlock.command-timeout=10s",
						"spring.lifecycle.timeout-per-shutdown-phase=100ms")
				.applyTo(context);
			context.setClassLoader(loader);
			context.register(Application.class, bean);
			context.refresh();
			((Runnable) context.getBean(bean)).run();
			return new WeakReference<>(context);
		}
	}

	private static void awaitCollection(Reference<?> reference) {
		await().until(() -> {
			System.gc();
			return reference.refersTo(null);
		});
	}

	/** Spring's own caches are soft, and the JVM clears them before it gives up. */
	private static void clearSoftReferences() {
		try {
			assertThat(new long[Integer.MAX_VALUE - 8]).as("an array that exceeds the heap").isNull();
		}
		catch (OutOfMemoryError expected) {
			System.gc();
		}
	}

	private static final class ReloadingClassLoader extends OverridingClassLoader implements SmartClassLoader {

		ReloadingClassLoader() {
			super(ClosedContextTests.class.getClassLoader());
		}

		@Override
		protected boolean isEligibleForOverriding(String name) {
			return name.equals(Payments.class.getName());
		}

		@Override
		public boolean isClassReloadable(Class<?> type) {
			return equals(type.getClassLoader());
		}

	}

	@Configuration(proxyBeanMethods = false)
	@ImportAutoConfiguration({ DlockAutoConfiguration.class, LifecycleAutoConfiguration.class })
	@EnableTransactionManagement(proxyTargetClass = true)
	static class Application {

		@Bean
		DataSource dataSource() {
			return DataSourceBuilder.create().url("jdbc:h2:mem:" + UUID.randomUUID()).build();
		}

		@Bean
		JdbcTransactionManager transactionManager(DataSource dataSource) {
			return new JdbcTransactionManager(dataSource);
		}

	}

	public static class Payments implements Runnable {

		@Override
		@WithLock("payments")
		@Transactional
		public void run() {
			CurrentLock.assertHeld();
		}

	}

	static class Owner implements Runnable {

		private final Lease lease;

		Owner(LockRegistry locks) {
			this.lease = locks.obtain("owner").acquireAsync().join();
		}

		@Override
		public void run() {
			this.lease.assertHeld();
		}

	}

}
