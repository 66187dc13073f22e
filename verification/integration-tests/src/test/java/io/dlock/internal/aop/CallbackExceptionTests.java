package io.dlock.internal.aop;

import java.io.IOException;
import java.time.Duration;
import java.util.stream.Stream;

import io.dlock.DistributedLock;
import io.dlock.DistributedSemaphore;
import io.dlock.Lease;
import io.dlock.LeaseGroup;
import io.dlock.LockRegistry;
import io.dlock.annotation.WithLock;
import io.dlock.reactive.ReactiveLocks;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import reactor.core.publisher.Mono;

import org.springframework.aop.framework.ProxyFactory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Named.named;

/**
 * Tests that locked work can throw any {@link Throwable}, as the {@code proceed()} of an
 * application's own aspect does. For some of these tests, a regression causes a
 * compilation error.
 */
class CallbackExceptionTests {

	private static final Duration WAIT = Duration.ofSeconds(1);

	private final AopTestContext context = new AopTestContext();

	private final LockRegistry locks = this.context.locks.registry();

	private final Throwable failure = new Throwable("declined");

	@AfterEach
	void close() {
		this.context.close();
	}

	@ParameterizedTest
	@MethodSource("aspects")
	void aspectPassesProceedToCallback(LockingAspect aspect) throws Throwable {
		assertThat(advise(aspect, () -> this.locks.leases().size() + " held").pay()).isEqualTo("1 held");
		assertThatThrownBy(advise(aspect, this::fail)::pay).isSameAs(this.failure);
		assertThat(this.locks.leases()).isEmpty();
	}

	static Stream<Named<LockingAspect>> aspects() {
		return Stream.of(named("call", (locks, call) -> locks.obtain("order").call(call::proceed)),
				named("tryCall", (locks, call) -> locks.obtain("order").tryCall(WAIT, call::proceed).orElseThrow()),
				named("semaphore", (locks, call) -> locks.obtainSemaphore("provider", 2).call(call::proceed)),
				named("lease", (locks, call) -> {
					try (Lease lease = locks.obtain("order").acquire()) {
						return lease.call(call::proceed);
					}
				}), named("group", (locks, call) -> {
					try (LeaseGroup leases = locks.acquireAll(WAIT, "order")) {
						return leases.call(call::proceed);
					}
				}));
	}

	@Test
	void runPropagatesThrowable() {
		DistributedLock lock = this.locks.obtain("order");
		DistributedSemaphore semaphore = this.locks.obtainSemaphore("provider", 2);
		assertThatThrownBy(() -> lock.run(this::fail)).isSameAs(this.failure);
		assertThatThrownBy(() -> lock.tryRun(this::fail)).isSameAs(this.failure);
		assertThatThrownBy(() -> semaphore.run(this::fail)).isSameAs(this.failure);
		assertThatThrownBy(() -> semaphore.tryRun(this::fail)).isSameAs(this.failure);
	}

	@Test
	void annotatedMethodPropagatesThrowable() {
		Orders orders = this.context.start(Orders.class);
		assertThatThrownBy(() -> orders.pay(this::fail)).isSameAs(this.failure);
	}

	@Test
	void fromCallableSignalsThrowable() {
		Mono<Object> locked = ReactiveLocks.withLock(this.locks.obtain("order"), WAIT,
				ReactiveLocks.fromCallable(this::fail));
		assertThat(locked.onErrorResume(Mono::just).block()).isSameAs(this.failure);
	}

	/** This method has no {@code throws} clause. */
	@Test
	void callerHandlesOnlyWhatLambdaThrows() {
		DistributedLock lock = this.locks.obtain("order");
		StringBuilder log = new StringBuilder();
		lock.run(() -> log.append("ran"));
		try {
			lock.run(() -> {
				throw new IOException(", failed");
			});
		}
		catch (IOException ex) {
			log.append(ex.getMessage());
		}
		assertThat(lock.tryCall(log::toString)).contains("ran, failed");
	}

	private Payment advise(LockingAspect aspect, Payment target) {
		ProxyFactory factory = new ProxyFactory(target);
		factory.addAdvice((MethodInterceptor) (call) -> aspect.invoke(this.locks, call));
		return (Payment) factory.getProxy();
	}

	private String fail() throws Throwable {
		throw this.failure;
	}

	interface LockingAspect {

		Object invoke(LockRegistry locks, MethodInvocation call) throws Throwable;

	}

	interface Payment {

		String pay() throws Throwable;

	}

	static class Orders {

		@WithLock("order")
		String pay(Payment payment) throws Throwable {
			return payment.pay();
		}

	}

}
