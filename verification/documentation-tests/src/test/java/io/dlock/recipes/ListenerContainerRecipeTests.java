package io.dlock.recipes;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Predicate;
import java.util.stream.IntStream;

import io.dlock.LockRegistry;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.event.LockAcquiredEvent;
import io.dlock.event.LockEvent;
import io.dlock.event.LockLostEvent;
import io.dlock.event.LockReleasedEvent;
import io.dlock.testing.PortAllocator;
import io.dlock.testing.RedisServer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.amqp.rabbit.annotation.EnableRabbit;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.rabbit.config.SimpleRabbitListenerContainerFactory;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.listener.RabbitListenerEndpointRegistry;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.Lifecycle;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.context.event.EventListener;
import org.springframework.data.redis.connection.Message;
import org.springframework.data.redis.connection.MessageListener;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.listener.RedisMessageListenerContainer;
import org.springframework.kafka.annotation.EnableKafka;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.config.KafkaListenerEndpointRegistry;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests the documented way to run a listener container on the leader, with two instances.
 */
@Tag("slow")
class ListenerContainerRecipeTests {

	@AutoClose
	private final RedisServer redis = RedisServer.start();

	@Test
	void eachRedisMessageIsHandledOnceBeforeAndAfterHandover() {
		try (ConfigurableApplicationContext first = startLeader(RedisApplication.class, this::isListening);
				ConfigurableApplicationContext second = start(RedisApplication.class)) {
			assertOnlyLeaderHandlesMessages(first, second);
			resign(first, second);
			assertOnlyLeaderHandlesMessages(second, first);
		}
	}

	/** These containers run even if their broker is unreachable. */
	@Test
	void kafkaAndRabbitContainersRunOnlyOnLeader() {
		try (ConfigurableApplicationContext first = startLeader(BrokerApplication.class, this::isLeader);
				ConfigurableApplicationContext second = start(BrokerApplication.class)) {
			assertOnlyLeaderRunsContainers(first, second);
			resign(first, second);
			assertOnlyLeaderRunsContainers(second, first);
		}
	}

	private void assertOnlyLeaderHandlesMessages(ApplicationContext leader, ApplicationContext follower) {
		await().until(() -> isListening(leader));
		List<String> messages = IntStream.range(0, 20).mapToObj(Integer::toString).toList();
		for (String message : messages) {
			assertThat(this.redis.cli("PUBLISH", "imports", message)).as("number of recipients").isEqualTo("1");
		}
		List<String> handled = leader.getBean(Importer.class).handled;
		await().untilAsserted(() -> assertThat(handled).containsExactlyInAnyOrderElementsOf(messages));
		assertThat(follower.getBean(Importer.class).handled).isEmpty();
		handled.clear();
	}

	private static void assertOnlyLeaderRunsContainers(ApplicationContext leader, ApplicationContext follower) {
		await().until(() -> leader.getBean(BrokerListeners.class).containers().stream().allMatch(Lifecycle::isRunning));
		assertThat(follower.getBean(BrokerListeners.class).containers()).noneMatch(Lifecycle::isRunning);
	}

	private ConfigurableApplicationContext startLeader(Class<?> application, Predicate<ApplicationContext> started) {
		ConfigurableApplicationContext instance = start(application);
		await().until(() -> started.test(instance));
		return instance;
	}

	private ConfigurableApplicationContext start(Class<?> application) {
		return new SpringApplicationBuilder(application).web(WebApplicationType.NONE)
			.run("--spring.config.name=none", "--dlock.store=redis", "--dlock.port=" + this.redis.port(),
					"--dlock.leader-election.keys=imports");
	}

	/** Waits until the successor is queued, so that the leader is not re-elected. */
	private void resign(ApplicationContext leader, ApplicationContext successor) {
		await().until(() -> !this.redis.waiters("imports").isBlank());
		leader.getBean(LockRegistry.class).joinElection("imports").resign();
		await().until(() -> isLeader(successor));
	}

	private boolean isListening(ApplicationContext instance) {
		return instance.getBean(RedisMessageListenerContainer.class).isListening();
	}

	private boolean isLeader(ApplicationContext instance) {
		return instance.getBean(LockRegistry.class).joinElection("imports").isLeader();
	}

	@ImportAutoConfiguration(DlockAutoConfiguration.class)
	@Import({ ImportContainerConfiguration.class, ImportLeader.class, Importer.class })
	static class RedisApplication {

		@Bean
		LettuceConnectionFactory redisConnectionFactory(@Value("${dlock.port}") int port) {
			return new LettuceConnectionFactory("127.0.0.1", port);
		}

	}

	static class Importer implements MessageListener {

		private final List<String> handled = new CopyOnWriteArrayList<>();

		@Override
		public void onMessage(Message message, byte[] pattern) {
			this.handled.add(new String(message.getBody(), UTF_8));
		}

	}

	@EnableKafka
	@EnableRabbit
	@ImportAutoConfiguration(DlockAutoConfiguration.class)
	@Import(BrokerListeners.class)
	static class BrokerApplication {

		private final int closedPort = PortAllocator.freePort();

		@Bean
		ConcurrentKafkaListenerContainerFactory<String, String> kafkaListenerContainerFactory() {
			ConcurrentKafkaListenerContainerFactory<String, String> factory = new ConcurrentKafkaListenerContainerFactory<>();
			factory.setConsumerFactory(
					new DefaultKafkaConsumerFactory<>(Map.of("bootstrap.servers", "127.0.0.1:" + this.closedPort),
							StringDeserializer::new, StringDeserializer::new));
			return factory;
		}

		@Bean
		SimpleRabbitListenerContainerFactory rabbitListenerContainerFactory() {
			SimpleRabbitListenerContainerFactory factory = new SimpleRabbitListenerContainerFactory();
			factory.setConnectionFactory(new CachingConnectionFactory("127.0.0.1", this.closedPort));
			factory.setRecoveryInterval(100L);
			return factory;
		}

	}

	static class BrokerListeners {

		@Autowired
		private KafkaListenerEndpointRegistry kafka;

		@Autowired
		private RabbitListenerEndpointRegistry rabbit;

		@KafkaListener(id = "importer", groupId = "shop", topics = "imports", autoStartup = "false")
		void onKafkaRecord(String record) {
		}

		@RabbitListener(id = "importer", queues = "imports", autoStartup = "false")
		void onRabbitMessage(String message) {
		}

		@EventListener(condition = "#event.key == 'imports'")
		void start(LockAcquiredEvent event) {
			containers().forEach(Lifecycle::start);
		}

		@EventListener(classes = { LockLostEvent.class, LockReleasedEvent.class },
				condition = "#event.key == 'imports'")
		void stop(LockEvent event) {
			containers().forEach(Lifecycle::stop);
		}

		List<Lifecycle> containers() {
			return List.of(this.kafka.getListenerContainer("importer"), this.rabbit.getListenerContainer("importer"));
		}

	}

}
