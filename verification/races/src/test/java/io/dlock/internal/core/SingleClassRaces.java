package io.dlock.internal.core;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

import io.dlock.LockKind;
import io.dlock.LockOptions;
import io.dlock.internal.core.Cluster.Kind;
import org.junit.jupiter.api.Test;

import static io.dlock.internal.core.Cluster.KEY;
import static io.dlock.internal.core.Cluster.LONG;
import static io.dlock.internal.core.Cluster.TTL;
import static io.dlock.internal.core.Search.explore;
import static io.dlock.internal.core.Search.exploreClass;
import static org.assertj.core.api.Assertions.assertThat;

/**
 * Races within one class. With so few steps, the search reaches schedules that are too
 * rare in a scenario for the whole engine.
 */
class SingleClassRaces {

	@Test
	void deferredActionsRunAfterTheirOperationsAndInOrder() {
		exploreClass((threads) -> {
			DeferredActions guard = new DeferredActions();
			List<String> operations = new CopyOnWriteArrayList<>();
			List<String> actions = new CopyOnWriteArrayList<>();
			for (String name : List.of("a", "b")) {
				threads.start(() -> guard.withLock(() -> {
					guard.defer(() -> actions.add(operations.contains(name) ? name : name + " too early"));
					return operations.add(name);
				}));
			}
			threads.joinAll();
			assertThat(actions).isEqualTo(operations);
		});
	}

	/** One waiter leaves while the next one arrives and gets an immediate response. */
	@Test
	void sharedWaiterQueueFreesSlotOfFinishedWaiter() {
		explore(List.of(Kind.ONLY_PERMIT), (cluster) -> {
			LeaseDefinition permit = new LeaseDefinition(KEY, LockKind.SEMAPHORE, 1, TTL, LockOptions.defaults(),
					Duration.ZERO, null, null);
			ActiveLocks locks = cluster.here.session(KEY).locks();
			Waiter leaving = locks.createWaiter(permit, LONG.toNanos());
			Waiter arriving = locks.createWaiter(permit, LONG.toNanos());
			Waiter.Outcome outcome = Waiter.Outcome.unavailable(null);
			AtomicBoolean empty = new AtomicBoolean();
			SharedWaiterQueue queue = new SharedWaiterQueue((submitted) -> {
				if (submitted == arriving) {
					arriving.finish(outcome);
				}
			}, (removed) -> empty.set(true));
			queue.enqueue(leaving);
			cluster.concurrently(() -> queue.onFinished(leaving, outcome));
			queue.enqueue(arriving);
			cluster.settle();
			assertThat(empty).as("all slots are free").isTrue();
		});
	}

	@Test
	void interruptibleCallLeavesNoInterrupt() {
		exploreClass((threads) -> {
			InterruptibleCall call = new InterruptibleCall("call", DefaultLeaseGroup.EMPTY.createContext(null, null));
			call.run(() -> threads.start(call::stop));
			threads.joinAll();
			assertThat(Thread.interrupted()).as("interrupted").isFalse();
		});
	}

	@Test
	void completionQueueRunsTaskBehindBlockedThreadsAtShutdown() {
		exploreClass((threads) -> {
			Executor blockedAtFirst = new Executor() {

				private final AtomicInteger count = new AtomicInteger();

				@Override
				public void execute(Runnable task) {
					if (this.count.incrementAndGet() > CompletionQueue.THREADS) {
						threads.start(task::run);
					}
				}

			};
			CompletionQueue queue = new CompletionQueue(blockedAtFirst, new ManualTimer(), Runnable::run);
			AtomicInteger completed = new AtomicInteger();
			threads.start(queue::removeLimit);
			for (int i = 0; i <= CompletionQueue.THREADS; i++) {
				queue.execute(completed::incrementAndGet);
			}
			threads.joinAll();
			assertThat(completed).hasValue(1);
		});
	}

}
