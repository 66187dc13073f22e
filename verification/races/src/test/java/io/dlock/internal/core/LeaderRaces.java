package io.dlock.internal.core;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import io.dlock.Leadership;
import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.event.LockAcquiredEvent;
import io.dlock.event.LockEvent;
import io.dlock.event.LockLostEvent;
import io.dlock.event.LockReleasedEvent;
import io.dlock.internal.core.Cluster.Kind;
import org.junit.jupiter.api.Test;

import static io.dlock.internal.core.Cluster.KEY;
import static io.dlock.internal.core.Cluster.LONG;
import static io.dlock.internal.core.Cluster.TTL;
import static org.assertj.core.api.Assertions.assertThat;

/**
 * Races at the end of a leader's term. The work of two terms must not interleave, and
 * every term must end with a stop.
 */
class LeaderRaces {

	@Test
	void resignationDuringRevocation() {
		explore((election) -> {
			election.cluster.concurrently(election.leadWithFollower()::resign);
			Operator.revoke(election.cluster.elsewhere, KEY);
		});
	}

	@Test
	void resignationDuringExpiry() {
		explore((election) -> {
			Leadership leadership = election.join(election.cluster.here);
			election.cluster.settle();
			Duration safetyMargin = TTL.dividedBy(10);
			election.cluster.pause(TTL.minus(safetyMargin));
			leadership.resign();
			election.cluster.settle();
			// The candidate polls shortly after its old grant has expired in the store.
			election.cluster.advance(safetyMargin.multipliedBy(2));
		});
	}

	@Test
	void resignationAsStartListenerReturns() {
		explore((election) -> {
			Leadership leadership = election.join(election.cluster.here);
			election.join(election.cluster.elsewhere);
			election.firstStart.join();
			leadership.resign();
		});
	}

	@Test
	void resignationDuringSlowStartListenerRevocationAndShutdown() {
		explore((election) -> {
			election.startWaitsForStop = true;
			Leadership leadership = election.join(election.cluster.here);
			election.firstStart.join();
			election.join(election.cluster.elsewhere);
			election.cluster.concurrently(leadership::resign);
			election.cluster.concurrently(() -> Operator.revoke(election.cluster.elsewhere, KEY));
			election.shutDown();
		});
	}

	@Test
	void closeDuringShutdown() {
		explore((election) -> {
			election.cluster.concurrently(election.leadWithFollower()::close);
			election.shutDown();
			assertThat(election.firstStop).isDone();
		});
	}

	@Test
	void revocationBetweenShutdownSteps() {
		explore((election) -> {
			election.leadWithFollower();
			election.cluster.concurrently(() -> Operator.revoke(election.cluster.elsewhere, KEY));
			election.cluster.here.stopLeaders();
			election.shutDown();
		});
	}

	@Test
	void revocationDuringFirstShutdownStepHandsOver() {
		explore((election) -> {
			election.leadWithFollower();
			election.cluster.concurrently(election.cluster.here::stopLeaders);
			Operator.revoke(election.cluster.elsewhere, KEY);
		});
	}

	@Test
	void expiryBetweenShutdownSteps() {
		explore((election) -> {
			election.join(election.cluster.here);
			election.cluster.settle();
			election.cluster.here.stopLeaders();
			election.cluster.pause(TTL);
			election.shutDown();
			election.join(election.cluster.elsewhere);
		});
	}

	@Test
	void electionDuringShutdown() {
		explore((election) -> {
			election.cluster.concurrently(() -> election.join(election.cluster.here));
			election.join(election.cluster.elsewhere);
			election.shutDown();
		});
	}

	@Test
	void callDuringShutdown() {
		explore((election) -> {
			Lease lease = election.leadWithFollower().lease().orElseThrow();
			election.cluster.concurrently(() -> {
				try {
					lease.run(() -> election.record(lease.fencingToken(), Action.CALL));
				}
				catch (IllegalMonitorStateException expected) {
					// The term ended first.
				}
			});
			election.shutDown();
		});
	}

	@Test
	void closeAndJoinDuringExpiry() {
		explore((election) -> {
			Leadership leadership = election.join(election.cluster.here);
			election.cluster.settle();
			election.cluster.pause(TTL);
			leadership.close();
			election.join(election.cluster.here);
		});
	}

	private static void explore(Search.Scenario<Election> scenario) {
		Search.explore(List.of(Kind.LOCK), (cluster) -> {
			Election election = new Election(cluster);
			cluster.addListener(election::onEvent);
			scenario.run(election);
			election.finish();
		});
	}

	/** The candidates, and the work that their listeners have done. */
	private static final class Election {

		private final Cluster cluster;

		private final List<Leadership> candidates = Collections.synchronizedList(new ArrayList<>());

		private final List<Step> steps = Collections.synchronizedList(new ArrayList<>());

		private final CompletableFuture<Void> firstStart = new CompletableFuture<>();

		private final CompletableFuture<Void> firstStop = new CompletableFuture<>();

		private volatile boolean startWaitsForStop;

		Election(Cluster cluster) {
			this.cluster = cluster;
		}

		Leadership join(LockRegistry registry) {
			Leadership leadership = registry.joinElection(KEY);
			this.candidates.add(leadership);
			return leadership;
		}

		Leadership leadWithFollower() throws InterruptedException {
			Leadership leader = join(this.cluster.here);
			this.cluster.settle();
			join(this.cluster.elsewhere);
			this.cluster.settle();
			return leader;
		}

		void shutDown() {
			this.cluster.here.stop(LONG, Duration.ofMinutes(1));
		}

		void onEvent(LockEvent event) {
			if (event instanceof LockAcquiredEvent acquired) {
				this.firstStart.complete(null);
				if (this.startWaitsForStop) {
					this.firstStop.join();
				}
				record(acquired.getFencingToken(), Action.START);
			}
			else if (event instanceof LockReleasedEvent released) {
				stop(released.getFencingToken());
			}
			else if (event instanceof LockLostEvent lost) {
				stop(lost.getFencingToken());
			}
		}

		private void stop(long token) {
			this.firstStop.complete(null);
			record(token, Action.STOP);
		}

		void record(long token, Action action) {
			this.steps.add(new Step(token, action));
		}

		void finish() throws InterruptedException {
			this.cluster.settle();
			assertThat(this.candidates).as("leaders").filteredOn(Leadership::isLeader).hasSize(1);
			this.candidates.forEach(Leadership::close);
			this.cluster.settle();
			assertThat(this.steps.stream().map(Step::token)).as("terms in %s", this.steps).isSorted();
			for (Step step : this.steps) {
				assertThat(this.steps).containsSubsequence(new Step(step.token(), Action.START),
						new Step(step.token(), Action.STOP));
			}
		}

	}

	private record Step(long token, Action action) {
	}

	private enum Action {

		START, CALL, STOP

	}

}
