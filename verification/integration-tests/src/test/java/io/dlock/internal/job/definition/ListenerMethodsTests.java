package io.dlock.internal.job.definition;

import java.lang.annotation.Repeatable;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.util.List;
import java.util.function.Consumer;
import java.util.regex.Pattern;

import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.WithLock;
import io.dlock.internal.job.JobTestContext;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.aop.framework.autoproxy.AutoProxyUtils;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.event.ContextStartedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.transaction.event.TransactionalEventListener;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;
import static org.assertj.core.api.Assertions.assertThatNoException;

/**
 * Tests for {@link ListenerMethods}. The messaging libraries are represented by types of
 * the same name.
 */
@ExtendWith(OutputCaptureExtension.class)
class ListenerMethodsTests {

	private final JobTestContext context = new JobTestContext();

	@AfterEach
	void close() {
		this.context.close();
	}

	@ParameterizedTest
	@ValueSource(classes = { Kafka.class, Repeated.class, Handler.class, Composed.class, ImplicitHandler.class,
			Implementing.class, AfterCommit.class })
	void startupFailsIfCallerWouldAcknowledgeSkippedCall(Class<?> listener) {
		assertStartupFails(listener);
	}

	@Test
	void startupFailsForConsumerOfSpringCloudStream() {
		this.context.beans.registerBean("org.springframework.cloud.stream.function.FunctionConfiguration", Object.class,
				Object::new);
		assertStartupFails(Listeners.class);
	}

	private void assertStartupFails(Class<?> listener) {
		assertThatException().isThrownBy(() -> start(listener))
			.withStackTraceContaining("Use @WithLock")
			.withStackTraceContaining("listener container only on the leader");
	}

	@ParameterizedTest
	@ValueSource(classes = { JobBesideHandler.class, JobBesideImplicitHandler.class, Step.class, Outbox.class })
	void startupAcceptsJobThatOnlyResemblesListener(Class<?> listener) {
		assertThatNoException().isThrownBy(() -> start(listener));
	}

	@Test
	void startupWarnsAboutEachJobThatIsEventListener(CapturedOutput output) {
		start(Listeners.class);
		List<String> warned = Pattern.compile("Listeners\\.(\\w+) is a listener.*@WithLock")
			.matcher(output)
			.results()
			.map((match) -> match.group(1))
			.toList();
		assertThat(warned).containsExactlyInAnyOrder("event", "declaredEvent", "accept");
	}

	@Test
	void skippedCallOfListenerIsLoggedAsWarning(CapturedOutput output) {
		Listeners listeners = start(Listeners.class);
		this.context.locks.holdElsewhere("orders");
		listeners.event("event");
		listeners.plain("argument");
		assertThat(output.toString().lines().filter((line) -> line.contains("dropped an event"))).singleElement()
			.asString()
			.contains("WARN", "'orders'");
	}

	private <T> T start(Class<T> type) {
		this.context.beans.addBeanFactoryPostProcessor(
				(beans) -> beans.getBeanDefinition("listenerMethodsTests." + type.getSimpleName())
					.setAttribute(AutoProxyUtils.PRESERVE_TARGET_CLASS_ATTRIBUTE, true));
		return this.context.start(type);
	}

	@Retention(RetentionPolicy.RUNTIME)
	@Repeatable(KafkaListeners.class)
	@interface KafkaListener {

	}

	@Retention(RetentionPolicy.RUNTIME)
	@interface KafkaListeners {

		KafkaListener[] value();

	}

	@Retention(RetentionPolicy.RUNTIME)
	@interface RabbitHandler {

	}

	@Retention(RetentionPolicy.RUNTIME)
	@interface JmsListener {

	}

	@Retention(RetentionPolicy.RUNTIME)
	@JmsListener
	@interface OrderQueue {

	}

	interface MessageListener<T> {

		void onMessage(T message);

	}

	interface OutboxMessageListener {

		void handlePending();

	}

	static class Outbox implements OutboxMessageListener {

		@Override
		@SingletonJob
		public void handlePending() {
		}

	}

	interface Tasklet {

		String execute(String item);

	}

	static class Kafka {

		@KafkaListener
		@SingletonJob
		public void handle(String message) {
		}

	}

	static class Repeated {

		@KafkaListener
		@KafkaListener
		@SingletonJob
		public void handle(String message) {
		}

	}

	static class Handler {

		@RabbitHandler
		@SingletonJob
		public void handle(String message) {
		}

	}

	static class Composed {

		@OrderQueue
		@SingletonJob
		public void handle(String message) {
		}

	}

	@KafkaListener
	static class ImplicitHandler {

		@SingletonJob
		public void handle(String message) {
		}

	}

	static class Implementing implements MessageListener<String> {

		@Override
		@SingletonJob
		public void onMessage(String message) {
		}

	}

	static class AfterCommit {

		@TransactionalEventListener
		@SingletonJob
		public void handle(String event) {
		}

	}

	static class Step implements Tasklet {

		@Override
		@SingletonJob
		public String execute(String item) {
			return "done";
		}

	}

	@KafkaListener
	static class JobBesideHandler {

		@SingletonJob
		public void rebuild(String tenant) {
		}

		@RabbitHandler
		public void handle(String message) {
		}

	}

	@KafkaListener
	static class JobBesideImplicitHandler {

		@SingletonJob
		public void purge() {
		}

		public void handle(String message) {
		}

	}

	static class Listeners implements Consumer<String> {

		@EventListener
		@SingletonJob(key = "orders")
		public void event(String event) {
		}

		@EventListener({ ApplicationReadyEvent.class, String.class })
		@SingletonJob(key = "orders")
		public void declaredEvent() {
		}

		@Override
		@SingletonJob(key = "orders")
		public void accept(String message) {
		}

		@EventListener(ApplicationReadyEvent.class)
		@SingletonJob(key = "orders")
		public void ready() {
		}

		@EventListener
		@SingletonJob(key = "orders")
		public void started(ContextStartedEvent event) {
		}

		@KafkaListener
		@WithLock("orders")
		public void locked(String message) {
		}

		@SingletonJob(key = "orders")
		public void plain(String argument) {
		}

	}

}
