package io.dlock.recipes;

import io.dlock.event.LockAcquiredEvent;
import io.dlock.event.LockEvent;
import io.dlock.event.LockLostEvent;
import io.dlock.event.LockReleasedEvent;
import jakarta.annotation.Resource;

import org.springframework.context.event.EventListener;
import org.springframework.core.annotation.Order;
import org.springframework.data.redis.listener.RedisMessageListenerContainer;
import org.springframework.stereotype.Component;

/**
 * Runs a listener container while this instance is the leader.
 */
@Component
class ImportLeader {

	@Resource
	private RedisMessageListenerContainer importContainer;

	@EventListener(condition = "#event.key == 'imports'")
	void start(LockAcquiredEvent event) {
		this.importContainer.start();
	}

	@Order(0)
	@EventListener(classes = { LockLostEvent.class, LockReleasedEvent.class }, condition = "#event.key == 'imports'")
	void stop(LockEvent event) {
		this.importContainer.stop();
	}

}
