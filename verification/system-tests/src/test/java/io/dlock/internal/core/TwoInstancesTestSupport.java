package io.dlock.internal.core;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Supplier;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.internal.store.JdbcStores;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.RedisStores;
import io.dlock.internal.store.memory.InMemoryLockStore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Base class for tests of locks with two instances that compete for them. Each test runs
 * with each store.
 */
@ParameterizedClass
@EnumSource
abstract class TwoInstancesTestSupport {

	@RegisterExtension
	static final RedisStores REDIS = new RedisStores();

	@AutoClose
	private final JdbcStores database = new JdbcStores("jdbc:h2:mem:two;DB_CLOSE_DELAY=-1", "");

	final ExecutorService executor = Executors.newCachedThreadPool();

	@Parameter
	Store store;

	DefaultLockRegistry registry;

	DefaultLockRegistry elsewhere;

	DistributedLock lock;

	@BeforeEach
	void start() {
		InMemoryLockStore memory = new InMemoryLockStore(System::nanoTime);
		Supplier<LockStore> stores = switch (this.store) {
			case IN_MEMORY -> memory::forAnotherInstance;
			case REDIS -> REDIS::newStore;
			case DATABASE -> this.database::newStore;
		};
		this.registry = new DefaultLockRegistry(stores.get(), settings("here"), List.of());
		this.elsewhere = new DefaultLockRegistry(stores.get(), settings("elsewhere"), List.of());
		this.lock = this.registry.obtain("a");
		for (DefaultLockRegistry each : List.of(this.registry, this.elsewhere)) {
			each.start();
			// The first connection of a cold JVM can outlast the command timeout.
			await().until(each::isReady);
			assertThat(each.holder("a")).as("connected").isEmpty();
		}
	}

	private static RegistrySettings settings(String instance) {
		return new RegistrySettings(instance, Duration.ofSeconds(10), Duration.ofSeconds(2));
	}

	@AfterEach
	void stop() {
		if (this.elsewhere != null) { // Null if the test was skipped for lack of Redis.
			this.registry.stop(Duration.ZERO, Duration.ofSeconds(2));
			this.elsewhere.stop(Duration.ZERO, Duration.ofSeconds(2));
		}
		this.executor.shutdownNow();
	}

	final boolean isFreeElsewhere() {
		Optional<Lease> lease = this.elsewhere.obtain("a").tryAcquire();
		lease.ifPresent(Lease::close);
		return lease.isPresent();
	}

	static Thread start(Runnable work) {
		Thread thread = new Thread(work);
		thread.start();
		return thread;
	}

	enum Store {

		IN_MEMORY, REDIS, DATABASE

	}

}
