package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;

import io.dlock.DistributedSemaphore;
import io.dlock.Permit;
import io.dlock.event.LockEvent;
import io.dlock.event.LockListeningEvent;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.core.RegistrySettings;
import io.dlock.testing.CommandRecorder;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests how many commands a registry sends to Redis for one acquisition and release.
 */
@Tag("valkey")
class CommandCountTests extends RedisTestSupport {

	private final List<LockEvent> events = new CopyOnWriteArrayList<>();

	private DefaultLockRegistry locks;

	@BeforeEach
	void startRegistryAndLoadScripts() {
		this.locks = new DefaultLockRegistry(store(), new RegistrySettings("app", LONG_TTL, TEN_SECONDS),
				List.of(this.events::add));
		this.locks.start();
		// On connecting, the registry renews its leases and then finds that the server
		// has no persistence. A lease that is acquired earlier may cost an extra script.
		await().until(() -> !this.locks.describe(1).problems().isEmpty());
		this.locks.obtain("other").call(() -> "done");
	}

	@AfterEach
	void stopRegistry() {
		if (this.locks != null) { // Null if the test was skipped for lack of Redis.
			this.locks.stop(Duration.ZERO, TEN_SECONDS);
		}
	}

	@Test
	void freeExclusiveLockDoesNoWorkForGroups() {
		try (CommandRecorder recorder = this.server.record()) {
			this.locks.obtain(KEY).call(() -> "done");
			assertThat(requests(recorder)).hasSize(2);
			assertThat(recorder.commandsInScripts(this.server)).containsExactly("TIME", "GET", "EXISTS", "SET", "SET",
					"GET", "EXISTS", "DEL");
		}
	}

	@Test
	void firstPermitDoesNoWorkForWaitersOrOtherMembers() {
		try (CommandRecorder recorder = this.server.record()) {
			this.locks.obtainSemaphore(KEY, 2).call(() -> "done");
			assertThat(recorder.commandsInScripts(this.server)).containsExactly("TIME", "GET", "EXISTS", "SET", "SET",
					"DEL", "ZADD", "PEXPIREAT", "PEXPIREAT", "GET", "EXISTS", "ZREM", "ZRANGE", "DEL");
		}
	}

	@Test
	void furtherPermitDoesNoWorkForWaiters() {
		start("app:other").join(KEY, 1, LONG_TTL, 2);
		try (CommandRecorder recorder = this.server.record()) {
			this.locks.obtainSemaphore(KEY, 2).call(() -> "done");
			assertThat(recorder.commandsInScripts(this.server)).containsExactly("TIME", "GET", "EXISTS", "GET",
					"ZCOUNT", "ZREMRANGEBYSCORE", "ZSCORE", "ZADD", "ZRANGE", "PEXPIREAT", "PEXPIREAT", "PTTL",
					"PEXPIRE", "GET", "EXISTS", "ZREM", "ZRANGE", "PEXPIREAT", "PEXPIREAT");
		}
	}

	@ParameterizedTest
	@ValueSource(ints = { 1, 3, 200 })
	void permitTakesTwoCommandsEvenIfContended(int permits) throws InterruptedException {
		DistributedSemaphore semaphore = this.locks.obtainSemaphore(KEY, permits);
		List<Permit> held = new ArrayList<>();
		while (held.size() < permits - 1) {
			held.add(semaphore.acquire());
		}
		try (CommandRecorder recorder = this.server.record()) {
			Permit free = semaphore.acquire();
			CompletableFuture<Permit> contended = semaphore.acquireAsync();
			await().until(() -> this.events.stream().anyMatch(LockListeningEvent.class::isInstance));
			free.close();
			contended.join().close();
			assertThat(requests(recorder)).hasSize(2 + 2);
		}
		held.forEach(Permit::close);
	}

	/** Omits renewals, which lack the queue's key and depend only on the elapsed time. */
	private List<String> requests(CommandRecorder recorder) {
		return recorder.commands(this.server).stream().filter((command) -> command.contains(WAITING)).toList();
	}

}
