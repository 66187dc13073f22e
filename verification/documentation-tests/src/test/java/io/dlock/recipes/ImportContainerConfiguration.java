package io.dlock.recipes;

import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.data.redis.connection.MessageListener;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.listener.ChannelTopic;
import org.springframework.data.redis.listener.RedisMessageListenerContainer;

/**
 * Defines a listener container that only {@link ImportLeader} starts.
 */
@Configuration(proxyBeanMethods = false)
class ImportContainerConfiguration {

	@Bean
	RedisMessageListenerContainer importContainer(RedisConnectionFactory factory, MessageListener importer) {
		RedisMessageListenerContainer container = new RedisMessageListenerContainer();
		container.setAutoStartup(false);
		container.setConnectionFactory(factory);
		container.addMessageListener(importer, new ChannelTopic("imports"));
		return container;
	}

}
