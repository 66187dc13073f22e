package io.dlock.internal.reactive;

import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;

import io.dlock.LockRegistry;
import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import io.dlock.testing.RedisServer;
import io.dlock.testing.Timing;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

import org.springframework.context.ConfigurableApplicationContext;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests reactive methods under load. {@code -Dstorm} sets the number of subscriptions.
 */
@Tag("slow")
class ReactiveLoadTests {

	private static final int SUBSCRIPTIONS = Integer.getInteger("storm", 1000);

	private static final int KEYS = 8;

	@RegisterExtension
	final TestApplications applications = new TestApplications();

	private final RedisServer server = this.applications.redis();

	@Test
	void randomCancellationCausesNoOverlap() {
		storm(1, (service, call) -> service.locked("storm:" + call.key(), call.work()));
	}

	@Test
	void randomCancellationDoesNotExceedPermits() {
		storm(2, (service, call) -> service.limited("storm:" + call.key(), call.work()));
	}

	private void storm(int limit, BiFunction<Service, Call, Mono<?>> method) {
		List<TestApplication> nodes = List.of(start("one"), start("two"));
		List<AtomicInteger> inside = Stream.generate(AtomicInteger::new).limit(KEYS).toList();
		AtomicInteger started = new AtomicInteger();
		AtomicInteger overlaps = new AtomicInteger();
		// Adapts to the machine, so that about a third of the calls complete.
		AtomicLong windowNanos = new AtomicLong(TimeUnit.MILLISECONDS.toNanos(40));
		long completed = Flux.range(0, SUBSCRIPTIONS).flatMap((number) -> {
			int key = ThreadLocalRandom.current().nextInt(KEYS);
			// Like a remote call, this work continues after a cancellation.
			Mono<Integer> work = Mono.create((sink) -> {
				started.incrementAndGet();
				if (inside.get(key).incrementAndGet() > limit) {
					overlaps.incrementAndGet();
				}
				Schedulers.parallel().schedule(() -> {
					inside.get(key).decrementAndGet();
					sink.success(number);
				}, 3, TimeUnit.MILLISECONDS);
			});
			return method.apply(nodes.get(number % 2).bean(Service.class), new Call(key, work))
				.take(Duration.ofNanos(ThreadLocalRandom.current().nextLong(windowNanos.get())))
				.doOnSuccess((result) -> windowNanos
					.updateAndGet((window) -> window + ((result != null) ? -window / 100 : window / 200)));
		}, 32).count().block();
		// A leaked lock is renewed, so it would never become free.
		await().until(() -> IntStream.range(0, KEYS)
			.allMatch((key) -> nodes.get(0).locks().holder("storm:" + key).isEmpty()));
		System.out.printf("%d subscriptions, %s started, %d completed, %s overlaps%n", SUBSCRIPTIONS, started,
				completed, overlaps);
		assertThat(overlaps).hasValue(0);
		assertThat(started.get()).as("some were cancelled after they started").isGreaterThan((int) completed);
		assertThat(nodes).allSatisfy((node) -> assertThat(node.locks().leases()).isEmpty());
	}

	/** The number of threads depends on the machine, so it is only printed. */
	@Test
	void burstWithDistinctKeysCompletes() {
		// Without the journal of TestApplication, which polls all leases continuously.
		ConfigurableApplicationContext context = this.applications
			.closeAfterTest(TestApplication.builder(TestApplication.Application.class, Service.class)
				.run(this.applications.storeProperties(this.server).stream().map("--"::concat).toArray(String[]::new)));
		context.getBean(LockRegistry.class).holder("connect");
		Service service = context.getBean(Service.class);
		ThreadMXBean threads = ManagementFactory.getThreadMXBean();
		int before = threads.getThreadCount();
		threads.resetPeakThreadCount();
		long startNanos = System.nanoTime();
		long completed = Flux.range(0, SUBSCRIPTIONS)
			.flatMap((number) -> service.locked("burst:" + number, Mono.fromSupplier(() -> compute(number))),
					SUBSCRIPTIONS)
			.count()
			.block();
		System.out.printf("%d subscriptions in %d ms, %d threads before, %d at the peak%n", completed,
				Timing.millisSince(startNanos), before, threads.getPeakThreadCount());
		assertThat(completed).isEqualTo(SUBSCRIPTIONS);
	}

	/** Uses 0.2 ms of processor time. */
	private static int compute(int result) {
		long end = System.nanoTime() + 200_000;
		while (System.nanoTime() - end < 0) {
			Thread.onSpinWait();
		}
		return result;
	}

	private TestApplication start(String name) {
		return this.applications.start(name, this.server, Service.class).awaitConnected();
	}

	private record Call(int key, Mono<Integer> work) {
	}

	static class Service {

		@WithLock("#{#key}")
		<T> Mono<T> locked(String key, Mono<T> work) {
			return work;
		}

		@WithPermit(key = "#{#key}", permits = "2")
		<T> Mono<T> limited(String key, Mono<T> work) {
			return work;
		}

	}

}
