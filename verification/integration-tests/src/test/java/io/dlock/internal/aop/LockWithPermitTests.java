package io.dlock.internal.aop;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

import io.dlock.DistributedSemaphore;
import io.dlock.Lease;
import io.dlock.LockLostException;
import io.dlock.LockOptions;
import io.dlock.Permit;
import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import io.dlock.context.CurrentLock;
import io.dlock.internal.aop.WithPermitTests.ModelCall;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.core.RegistrySettings;
import io.dlock.internal.reactive.ReactorAdvice;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.memory.InMemoryLockStore;
import io.dlock.reactive.ReactiveLocks;
import io.dlock.testing.ThreadPerTask;
import io.micrometer.observation.ObservationRegistry;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.context.support.GenericApplicationContext;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;
import static org.awaitility.Awaitility.await;

/**
 * Tests that an asynchronous method cannot declare both a lock and a permit, and tests
 * the alternatives that the error message and the guide show.
 */
class LockWithPermitTests {

	private static final Duration TIMEOUT = AopTestContext.TIMEOUT;

	private static final Duration MAX_HOLD = Duration.ofMinutes(5);

	private final AopTestContext context = new AopTestContext();

	private final DistributedSemaphore provider = this.context.locks.registry()
		.obtainSemaphore("provider", 1, LockOptions.defaults().withMaxHold(MAX_HOLD));

	@AfterEach
	void close() {
		this.context.close();
	}

	@ParameterizedTest
	@ValueSource(classes = { InheritedLock.class, GenericFuture.class })
	void futureFailsStartup(Class<?> type) {
		this.context.beans.registerBean(type);
		assertRejected("semaphore.call(");
	}

	@ParameterizedTest
	@ValueSource(classes = { ComposedPermit.class, InheritedPermit.class })
	void publisherFailsStartup(Class<?> type) {
		this.context.setProperty("model.limit", "2");
		this.context.beans.registerBean(type);
		assertRejected("ReactiveLocks.withPermit(");
	}

	@Test
	void lockOnInterfaceThatOnlyProxyImplementsFailsStartup() {
		ProxyFactory factory = new ProxyFactory(new OnlyPermit());
		factory.addInterface(Locked.class);
		this.context.beans.registerBean(Locked.class, () -> (Locked) factory.getProxy());
		assertRejected("semaphore.call(");
	}

	private void assertRejected(String alternative) {
		assertThatException().isThrownBy(this.context.beans::refresh)
			.havingRootCause()
			.isInstanceOf(InvalidLockAnnotationException.class)
			.withMessageContainingAll("@WithPermit", "@WithLock", ".pay", alternative);
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void twoInstancesShareLockAndPermit(boolean reactive) {
		InMemoryLockStore store = new InMemoryLockStore(System::nanoTime);
		try (var one = startInstance(store); var two = startInstance(store.forAnotherInstance())) {
			DefaultLockRegistry locksOfOne = one.getBean(DefaultLockRegistry.class);
			DefaultLockRegistry locksOfTwo = two.getBean(DefaultLockRegistry.class);
			DistributedSemaphore providerOfTwo = locksOfTwo.obtainSemaphore("provider", 1);
			Permit taken = providerOfTwo.tryAcquire().orElseThrow();
			CompletableFuture<String> response = new CompletableFuture<>();
			CompletableFuture<String> first = pay(one.getBean(Payments.class),
					locksOfOne.obtainSemaphore("provider", 1), reactive, response::join);
			await().until(() -> isWaiting(locksOfOne, "provider"));
			CompletableFuture<String> second = CompletableFuture.completedFuture(two.getBean(Payments.class))
				.thenComposeAsync((payments) -> pay(payments, providerOfTwo, reactive, () -> CurrentLock.lease().key()),
						ThreadPerTask.EXECUTOR);
			await().until(() -> isWaiting(locksOfTwo, "order"));
			assertThat(response.getNumberOfDependents()).isZero();
			taken.close();
			await().until(() -> response.getNumberOfDependents() > 0);
			assertThat(providerOfTwo.tryAcquire()).isEmpty();
			assertThat(isWaiting(locksOfTwo, "order")).isTrue();
			response.complete("done");
			assertThat(first).succeedsWithin(TIMEOUT).isEqualTo("done");
			assertThat(second).succeedsWithin(TIMEOUT).isEqualTo("order");
			assertThat(locksOfOne.leases()).isEmpty();
			assertThat(locksOfTwo.leases()).isEmpty();
		}
	}

	private static boolean isWaiting(DefaultLockRegistry locks, String key) {
		return locks.describe(1).awaited().stream().anyMatch((wait) -> wait.key().equals(key) && wait.holder() != null);
	}

	private static GenericApplicationContext startInstance(LockStore store) {
		var locks = new DefaultLockRegistry(store,
				new RegistrySettings("test", Duration.ofSeconds(10), Duration.ofSeconds(2)), List.of());
		locks.start();
		GenericApplicationContext beans = new GenericApplicationContext();
		beans.registerBean(DefaultLockRegistry.class, () -> locks);
		beans.registerBean(DisposableBean.class, () -> () -> locks.stop(Duration.ZERO, TIMEOUT));
		beans.registerBean(LockAnnotationBeanPostProcessor.class,
				() -> new LockAnnotationBeanPostProcessor(new LockAttributeSource(beans.getBeanFactory()), () -> locks,
						() -> ObservationRegistry.NOOP, ReactorAdvice::new));
		beans.registerBean(Payments.class);
		beans.refresh();
		return beans;
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void lossOfLockEndsWaitForPermit(boolean reactive) {
		try (Permit taken = this.provider.tryAcquire().orElseThrow()) {
			CompletableFuture<String> result = pay(reactive, () -> "never");
			await().until(() -> this.context.log().contains("listening provider"));
			this.context.locks.takeOver("order");
			assertThat(result).failsWithin(TIMEOUT).withThrowableThat().withCauseInstanceOf(LockLostException.class);
			await().atMost(TIMEOUT).until(() -> this.context.locks.registry().describe(1).awaited().isEmpty());
		}
	}

	@Test
	void stoppedPermitKeepsLockUntilWorkOfFutureEnds() {
		CompletableFuture<String> response = new CompletableFuture<>();
		CompletableFuture<String> result = pay(false, response::join);
		await().until(() -> response.getNumberOfDependents() > 0);
		this.context.locks.advance(MAX_HOLD.multipliedBy(2));
		await().until(() -> this.context.log().contains("lost provider"));
		assertThat(this.context.isHeld("order")).isTrue();
		response.complete("done");
		assertThat(result).failsWithin(TIMEOUT).withThrowableThat().withCauseInstanceOf(LockLostException.class);
		assertThat(this.context.isHeld("order")).isFalse();
	}

	private CompletableFuture<String> pay(boolean reactive, Supplier<String> work) {
		return pay(this.context.start(Payments.class), this.provider, reactive, work);
	}

	private static CompletableFuture<String> pay(Payments payments, DistributedSemaphore provider, boolean reactive,
			Supplier<String> work) {
		return reactive ? payments.mono(provider, ReactiveLocks.fromCallable(work::get)).toFuture()
				: payments.future(provider, work);
	}

	static class Payments {

		@WithLock("order")
		CompletableFuture<String> future(DistributedSemaphore provider, Supplier<String> work) {
			Lease lease = CurrentLock.lease();
			return CompletableFuture.supplyAsync(() -> lease.call(() -> provider.call(work::get)),
					ThreadPerTask.EXECUTOR);
		}

		@WithLock("order")
		Mono<String> mono(DistributedSemaphore provider, Mono<String> work) {
			return ReactiveLocks.withPermit(provider, Duration.ofHours(1), work);
		}

	}

	interface Locked {

		@WithLock("order")
		CompletionStage<String> pay();

	}

	static class InheritedLock implements Locked {

		@Override
		@WithPermit(permits = "2")
		public CompletableFuture<String> pay() {
			return new CompletableFuture<>();
		}

	}

	static class OnlyPermit {

		@WithPermit(permits = "2")
		public CompletionStage<String> pay() {
			return new CompletableFuture<>();
		}

	}

	static class Generic<T> {

		@WithLock
		@WithPermit(permits = "2")
		T pay(T result) {
			return result;
		}

	}

	static class GenericFuture extends Generic<CompletableFuture<String>> {

	}

	static class ComposedPermit {

		@WithLock
		@ModelCall
		Mono<String> pay() {
			return Mono.empty();
		}

	}

	interface Limited<T> {

		@WithPermit(permits = "2")
		T pay();

	}

	static class InheritedPermit implements Limited<Flux<String>> {

		@Override
		@WithLock
		public Flux<String> pay() {
			return Flux.empty();
		}

	}

}
