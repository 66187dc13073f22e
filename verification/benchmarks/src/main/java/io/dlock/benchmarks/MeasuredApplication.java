package io.dlock.benchmarks;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LeaseGroup;
import io.dlock.LockRegistry;
import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import io.dlock.reactive.ReactiveLocks;
import jakarta.persistence.EntityManager;
import reactor.core.publisher.Mono;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.util.function.ThrowingConsumer;

/**
 * An application that uses each of dlock's interfaces. Its beans have JDK and Spring
 * types, so that they can be called even if a {@link BaselineClassLoader} has loaded
 * them.
 */
@SpringBootConfiguration(proxyBeanMethods = false)
@EnableAutoConfiguration
@EnableScheduling
@Import(MeasuredApplication.Service.class)
class MeasuredApplication {

	/** Returns a transaction that reads and updates the account with the given ID. */
	@Bean
	IntConsumer transaction(TransactionTemplate transactions, JdbcTemplate jdbc, ObjectProvider<EntityManager> jpa) {
		EntityManager entities = jpa.getIfAvailable();
		return (id) -> transactions.executeWithoutResult((status) -> {
			if (entities != null) {
				entities.find(Account.class, id).balance++;
			}
			else {
				Long balance = jdbc.queryForObject("SELECT balance + 1 FROM account WHERE id = ?", Long.class, id);
				jdbc.update("UPDATE account SET balance = ? WHERE id = ?", balance, id);
			}
		});
	}

	/** Returns the interfaces by name. Each runs some work under the given key. */
	@Bean
	Map<String, BiConsumer<String, Runnable>> interfaces(LockRegistry locks, Service service) {
		Map<String, BiConsumer<String, Runnable>> calls = new LinkedHashMap<>();
		calls.put("lock()", (key, work) -> {
			DistributedLock lock = locks.obtain(key);
			lock.lock();
			try {
				work.run();
			}
			finally {
				lock.unlock();
			}
		});
		calls.put("acquire()", unchecked((key, work) -> {
			try (Lease lease = locks.obtain(key).acquire()) {
				work.run();
			}
		}));
		calls.put("run()", (key, work) -> locks.obtain(key).run(work::run));
		calls.put("@WithLock", service::withLock);
		calls.put("@WithLock, shared", service::withSharedLock);
		calls.put("@WithPermit", service::withPermit);
		calls.put("@SingletonJob, direct", (key, work) -> service.directJob(work));
		calls.put("@SingletonJob, scheduled", unchecked((key, work) -> service.runInNextExecution(work)));
		return calls;
	}

	/** Returns the interfaces that do not block, and so cannot run a JDBC transaction. */
	@Bean
	Map<String, BiConsumer<String, Runnable>> reactiveInterfaces(LockRegistry locks, Service service) {
		Map<String, BiConsumer<String, Runnable>> calls = new LinkedHashMap<>();
		calls.put("acquireAsync()", (key, work) -> locks.obtain(key).acquireAsync().thenCompose((lease) -> {
			work.run();
			return lease.releaseAsync();
		}).join());
		calls.put("ReactiveLocks",
				(key, work) -> ReactiveLocks.withLock(locks.obtain(key), Duration.ofMinutes(1), Mono.fromRunnable(work))
					.block());
		calls.put("@WithLock, Mono", (key, work) -> service.monoWithLock(key, work).block());
		calls.put("@WithPermit, Mono", (key, work) -> service.monoWithPermit(key, work).block());
		calls.put("@SingletonJob, Mono", (key, work) -> service.monoJob(work).block());
		return calls;
	}

	/**
	 * Returns the ways to run a transaction under several keys, by name. The work
	 * receives the index of each key.
	 */
	@Bean
	Map<String, BiConsumer<List<String>, IntConsumer>> groupInterfaces(LockRegistry locks,
			TransactionTemplate transactions) {
		BiConsumer<List<String>, IntConsumer> unlocked = (keys, work) -> transactions
			.executeWithoutResult((status) -> IntStream.range(0, keys.size()).forEach(work));
		Map<String, BiConsumer<List<String>, IntConsumer>> calls = new LinkedHashMap<>();
		calls.put("No lock", unlocked);
		BiConsumer<List<String>, Runnable> inGroup = unchecked((keys, work) -> {
			try (LeaseGroup group = locks.acquireAll(Duration.ofMinutes(1), keys.toArray(String[]::new))) {
				group.run(work::run);
			}
		});
		calls.put("acquireAll() before the transaction",
				(keys, work) -> inGroup.accept(keys, () -> unlocked.accept(keys, work)));
		calls.put("acquireAll() in the transaction", (keys, work) -> transactions
			.executeWithoutResult((_) -> inGroup.accept(keys, () -> IntStream.range(0, keys.size()).forEach(work))));
		calls.put("run() in the transaction",
				(keys, work) -> unlocked.accept(keys, (i) -> locks.obtain(keys.get(i)).run(() -> work.accept(i))));
		return calls;
	}

	/** Returns the ways to run some work under several keys, by name. */
	@Bean
	Map<String, BiConsumer<List<String>, Runnable>> cartInterfaces(LockRegistry locks, Service service) {
		Map<String, BiConsumer<List<String>, Runnable>> calls = new LinkedHashMap<>();
		calls.put("acquireAll()", unchecked((keys, work) -> {
			try (LeaseGroup _ = locks.acquireAll(Duration.ofMinutes(1), keys.toArray(String[]::new))) {
				work.run();
			}
		}));
		calls.put("@WithLock", service::withLocks);
		calls.put("@WithLock, Mono", (keys, work) -> service.monoWithLocks(keys, work).block());
		return calls;
	}

	/** Returns the ways to load a number of entities and update one under a key. */
	@Bean
	Map<String, BiConsumer<String, Integer>> entityInterfaces(LockRegistry locks, TransactionTemplate transactions,
			ObjectProvider<EntityManager> jpa) {
		EntityManager entities = jpa.getIfAvailable();
		if (entities == null) {
			return new LinkedHashMap<>();
		}
		BiConsumer<Integer, Consumer<Runnable>> transaction = (size, around) -> transactions
			.executeWithoutResult((status) -> {
				entities.createQuery("from Account where id < :size", Account.class)
					.setParameter("size", size)
					.getResultList();
				around.accept(() -> entities.find(Account.class, 0).balance++);
			});
		Map<String, BiConsumer<String, Integer>> calls = new LinkedHashMap<>();
		calls.put("No lock", (key, size) -> transaction.accept(size, Runnable::run));
		calls.put("Lock, then load",
				(key, size) -> locks.obtain(key).run(() -> transaction.accept(size, Runnable::run)));
		calls.put("Load, then lock",
				(key, size) -> transaction.accept(size, (work) -> locks.obtain(key).run(work::run)));
		return calls;
	}

	private static <K, W> BiConsumer<K, W> unchecked(BlockingCall<K, W> call) {
		return (key, work) -> ThrowingConsumer.<W>of((task) -> call.run(key, task)).accept(work);
	}

	private interface BlockingCall<K, W> {

		void run(K key, W work) throws Exception;

	}

	/** The annotated methods. */
	static class Service {

		private final SynchronousQueue<FutureTask<?>> jobWork = new SynchronousQueue<>();

		private volatile boolean closed;

		@WithLock("#{#key}")
		void withLock(String key, Runnable work) {
			work.run();
		}

		@WithLock("#{#keys}")
		void withLocks(List<String> keys, Runnable work) {
			work.run();
		}

		@WithLock("#{#keys}")
		Mono<Void> monoWithLocks(List<String> keys, Runnable work) {
			return Mono.fromRunnable(work);
		}

		@WithLock(key = "#{#key}", shared = true)
		void withSharedLock(String key, Runnable work) {
			work.run();
		}

		@WithPermit(key = "#{#key}", permits = "5")
		void withPermit(String key, Runnable work) {
			work.run();
		}

		@WithLock("#{#key}")
		Mono<Void> monoWithLock(String key, Runnable work) {
			return Mono.fromRunnable(work);
		}

		@WithPermit(key = "#{#key}", permits = "5")
		Mono<Void> monoWithPermit(String key, Runnable work) {
			return Mono.fromRunnable(work);
		}

		@SingletonJob("direct-${benchmark.name}")
		void directJob(Runnable work) {
			work.run();
		}

		@SingletonJob("mono-${benchmark.name}")
		Mono<Void> monoJob(Runnable work) {
			return Mono.fromRunnable(work);
		}

		/**
		 * Waits for work, so that the job runs only while it is being measured. A call
		 * then lasts from one execution to the next, including the delay.
		 */
		@SingletonJob("scheduled-${benchmark.name}")
		@Scheduled(fixedDelay = 1)
		void scheduledJob() throws InterruptedException {
			while (!this.closed) {
				FutureTask<?> work = this.jobWork.poll(1, TimeUnit.SECONDS);
				if (work != null) {
					work.run();
					return;
				}
			}
		}

		void runInNextExecution(Runnable work) throws Exception {
			FutureTask<?> task = new FutureTask<>(work, true);
			this.jobWork.put(task);
			task.get();
		}

		@EventListener(ContextClosedEvent.class)
		@Order(Ordered.HIGHEST_PRECEDENCE)
		void stop() {
			this.closed = true;
		}

	}

}
