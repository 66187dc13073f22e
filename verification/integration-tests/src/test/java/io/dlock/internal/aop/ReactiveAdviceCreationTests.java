package io.dlock.internal.aop;

import java.util.concurrent.atomic.AtomicInteger;

import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import io.dlock.internal.reactive.ReactorAdvice;
import io.micrometer.observation.ObservationRegistry;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;

import org.springframework.context.support.GenericApplicationContext;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests when {@link LockAnnotationBeanPostProcessor} creates the {@link ReactiveAdvice}.
 * If the first call created it, concurrent calls would block their event loops.
 */
class ReactiveAdviceCreationTests {

	private final AtomicInteger creations = new AtomicInteger();

	@ParameterizedTest
	@ValueSource(classes = { ReactiveLockService.class, ReactivePermitService.class })
	void adviceIsCreatedBeforeFirstCall(Class<?> beanClass) {
		createBean(beanClass);
		assertThat(this.creations).hasValue(1);
	}

	@Test
	void adviceIsNotCreatedWithoutReactiveMethod() {
		createBean(BlockingService.class);
		assertThat(this.creations).hasValue(0);
	}

	private void createBean(Class<?> beanClass) {
		try (GenericApplicationContext context = new GenericApplicationContext()) {
			context.registerBean(LockAnnotationBeanPostProcessor.class,
					() -> new LockAnnotationBeanPostProcessor(new LockAttributeSource(context.getBeanFactory()),
							Assertions::fail, () -> ObservationRegistry.NOOP, this::createAdvice));
			context.registerBean(beanClass);
			context.refresh();
		}
	}

	private ReactiveAdvice createAdvice() {
		this.creations.incrementAndGet();
		return new ReactorAdvice();
	}

	static class ReactiveLockService {

		@WithLock("key")
		Mono<Void> call() {
			return Mono.empty();
		}

	}

	static class ReactivePermitService {

		@WithPermit(key = "key", permits = "2")
		Mono<Void> call() {
			return Mono.empty();
		}

	}

	static class BlockingService {

		@WithLock("key")
		void call() {
		}

	}

}
