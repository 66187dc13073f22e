package io.dlock.autoconfigure;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;

import io.dlock.Leadership;
import io.dlock.LockRegistry;
import io.dlock.event.LockLostEvent;
import io.dlock.event.LockReleasedEvent;
import io.dlock.internal.core.Elections;
import io.dlock.internal.testsupport.InMemoryLocks;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.context.LifecycleAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.event.EventListener;
import org.springframework.core.annotation.Order;
import org.springframework.scheduling.concurrent.ThreadPoolTaskExecutor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests when a leader's stop listeners are invoked.
 */
class StopListenerTests {

	private static final String KEY = "imports";

	private final List<String> stops = new CopyOnWriteArrayList<>();

	private final ApplicationContextRunner runner = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class))
		.withPropertyValues("dlock.store=memory");

	private final ApplicationContextRunner withAlerts = this.runner.withBean(FailingAlerts.class);

	@Test
	void failingListenersDoNotHideLoss() {
		this.withAlerts.withBean(Importer.class, this.stops).run((context) -> {
			Leadership leadership = lead(context);
			context.getBean(InMemoryLocks.class).takeOver(KEY);
			await().until(() -> !leadership.isLeader());
		});
		assertThat(this.stops).containsExactly("lost again");
	}

	@Test
	void failingListenersDoNotHideResignation() {
		this.withAlerts.withBean(Importer.class, this.stops).run(this::lead);
		assertThat(this.stops).containsExactly("released again");
	}

	@Test
	void lazyListenersOfParentContextAreInvoked() {
		new ApplicationContextRunner().withBean(FailingAlerts.class)
			.withBean(Importer.class, this.stops)
			.withBean(ReleaseListener.class, () -> new ReleaseListener(this.stops), (bean) -> bean.setLazyInit(true))
			.run((parent) -> this.withAlerts.withParent(parent.getSourceApplicationContext()).run(this::lead));
		assertThat(this.stops).containsExactlyInAnyOrder("released again", "listener bean");
	}

	@Test
	void listenerThatCannotBeCreatedDoesNotHideResignation() {
		this.runner.withBean(Importer.class, this.stops).withBean(ReleaseListener.class, () -> {
			throw new IllegalStateException("The alert service is unreachable");
		}, (bean) -> bean.setLazyInit(true)).run(this::lead);
		assertThat(this.stops).containsExactly("released again");
	}

	@Test
	void eventIsNotRepeatedWithoutFailure() {
		this.runner.withBean(Importer.class, this.stops).run(this::lead);
		assertThat(this.stops).containsExactly("released");
	}

	@Test
	void eventOfOrdinaryLockIsNotRepeated() {
		this.withAlerts.withBean(Importer.class, this.stops).run((context) -> {
			context.getBean(LockRegistry.class).obtain(KEY).acquire().close();
			assertThat(Thread.interrupted()).as("interrupted by the alert").isTrue();
		});
		assertThat(this.stops).isEmpty();
	}

	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void leaderStopsBeforeExecutorsButKeepsLock(boolean close) {
		this.runner.withConfiguration(AutoConfigurations.of(LifecycleAutoConfiguration.class))
			.withPropertyValues("spring.lifecycle.timeout-per-shutdown-phase=1h")
			.withBean(Importer.class, this.stops)
			.withBean(ThreadPoolTaskExecutor.class)
			.run((context) -> {
				LockRegistry locks = context.getBean(LockRegistry.class);
				Leadership leadership = lead(context);
				CompletableFuture<Void> started = new CompletableFuture<>();
				CompletableFuture<Void> task = CompletableFuture.runAsync(() -> {
					started.complete(null);
					await().until(() -> this.stops.contains("released"));
					assertThat(leadership.lease()).isEmpty();
					await().during(Duration.ofMillis(200)).until(() -> locks.holder(KEY).isPresent());
				}, context.getBean(Executor.class));
				started.join();
				if (close) {
					context.close();
				}
				else {
					context.stop();
					context.start();
					await().until(leadership::isLeader);
				}
				assertThat(task).succeedsWithin(Duration.ZERO);
			});
	}

	private Leadership lead(ConfigurableApplicationContext context) {
		return Elections.win(context.getBean(LockRegistry.class), KEY);
	}

	static class FailingAlerts {

		@Order(1)
		@EventListener({ LockLostEvent.class, LockReleasedEvent.class })
		void page() {
			Thread.currentThread().interrupt();
			throw new IllegalStateException("The alert timed out");
		}

		@Order(2)
		@EventListener({ LockLostEvent.class, LockReleasedEvent.class })
		void mail() {
			throw new NoClassDefFoundError("MailSender");
		}

	}

	record Importer(List<String> stops) {

		@EventListener
		void onLost(LockLostEvent event) {
			stop(event.isRedelivered() ? "lost again" : "lost");
		}

		@EventListener
		void onReleased(LockReleasedEvent event) {
			stop(event.isRedelivered() ? "released again" : "released");
		}

		private void stop(String event) {
			this.stops.add(Thread.currentThread().isInterrupted() ? "unable to wait for the work" : event);
		}

	}

	static class ReleaseListener implements ApplicationListener<LockReleasedEvent> {

		private final List<String> stops;

		ReleaseListener(List<String> stops) {
			this.stops = stops;
		}

		@Override
		public void onApplicationEvent(LockReleasedEvent event) {
			this.stops.add("listener bean");
		}

	}

}
