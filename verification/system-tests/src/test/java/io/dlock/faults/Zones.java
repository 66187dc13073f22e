package io.dlock.faults;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

import io.dlock.faults.RecordedWork.Kind;
import io.dlock.faults.RecordedWork.Work;
import io.dlock.testing.Host;
import io.dlock.testing.PrivateNetwork;
import io.dlock.testing.SentinelSet;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplicationProcess;
import io.dlock.testing.application.TestApplications;

import static org.awaitility.Awaitility.await;

/**
 * Three hosts, each with a Redis server and a sentinel. Two of them also run an instance
 * of {@link RecordedWork} with dlock's default timing. The minority is the host with the
 * master and the leader. All processes end with the {@link PrivateNetwork}.
 */
final class Zones implements AutoCloseable {

	static final Duration TTL = Duration.ofSeconds(10);

	private final TestApplications applications = new TestApplications(TTL, Duration.ofSeconds(2));

	private final PrivateNetwork network;

	private final Host minorityHost;

	private final Host majorityHost;

	private final SentinelSet redis;

	private Instance minority;

	private Instance majority;

	Zones(PrivateNetwork network) throws InterruptedException {
		this.network = network;
		this.minorityHost = network.addHost();
		this.majorityHost = network.addHost();
		this.redis = SentinelSet.start(this.minorityHost, this.majorityHost, network.addHost());
		this.redis.delayDemotion();
		// A tied election would delay the failover by six seconds and hide an overlap.
		this.redis.preventTiedElections();
	}

	SentinelSet redis() {
		return this.redis;
	}

	Instance minority() {
		return this.minority;
	}

	Instance majority() {
		return this.majority;
	}

	/** Starts both instances with the sentinels in {@code dlock.sentinel}. */
	void startInstances(String... properties) {
		startInstances("dlock", RecordedWork.class, properties);
	}

	/**
	 * Starts both instances, and waits until they are working.
	 * @param prefix the prefix of the {@code sentinel} properties
	 * @param configuration an additional configuration class
	 */
	void startInstances(String prefix, Class<?> configuration, String... properties) {
		List<String> all = new ArrayList<>(List.of(properties));
		all.add(prefix + ".sentinel.master=" + this.redis.masterName());
		all.add(prefix + ".sentinel.nodes=" + String.join(",", this.redis.nodes()));
		all.add(TestApplication.WITHOUT_SAMPLING);
		this.minority = new Instance(this.applications.process(this.minorityHost, "minority", List.of(), all,
				RecordedWork.class, configuration));
		this.majority = new Instance(this.applications.process(this.majorityHost, "majority", List.of(), all,
				RecordedWork.class, configuration));
		this.majority.awaitStarted();
		this.minority.startWork();
		this.minority.awaitWork(Kind.TERM, (term) -> true);
		this.majority.startWork();
		// Both instances now compete for each key, and calls of all ages are running.
		this.minority.awaitWork(Kind.CALL, (call) -> call.end() - call.start() > Duration.ofSeconds(4).toNanos());
	}

	/** Cuts off the minority, and returns the {@link System#nanoTime()} of the cut. */
	long partition(Duration duration) throws Exception {
		this.network.isolate(this.minorityHost, duration);
		System.out.println(Instant.now() + " The partition began");
		return System.nanoTime();
	}

	/** Ends the partition, and returns the current {@link System#nanoTime()}. */
	long heal() throws Exception {
		this.network.heal();
		System.out.println(Instant.now() + " The partition ended");
		return System.nanoTime();
	}

	/** Returns the longest time for which both instances worked under the same lock. */
	Duration longestOverlap(Kind kind) {
		List<Work> others = this.majority.work(kind);
		return this.minority.work(kind)
			.stream()
			.flatMap((work) -> others.stream().filter((other) -> other.name().equals(work.name())).map(work::overlap))
			.filter((overlap) -> !overlap.isNegative())
			.max(Comparator.naturalOrder())
			.orElse(Duration.ZERO);
	}

	/** Returns the scheduled times that have been executed more than once. */
	List<String> duplicateExecutions() {
		List<String> times = Stream.of(this.minority, this.majority)
			.flatMap((instance) -> instance.work(Kind.EXECUTION).stream())
			.map(Work::name)
			.toList();
		return times.stream().filter((time) -> times.indexOf(time) != times.lastIndexOf(time)).distinct().toList();
	}

	/** Prints the logs of the instances, whose files are deleted with the processes. */
	@Override
	public void close() {
		Stream.of(this.minority, this.majority)
			.filter(Objects::nonNull)
			.map(Instance::process)
			.forEach((process) -> System.out.printf("The log of %s:%n%s", process, process.output()));
	}

	record Instance(TestApplicationProcess process) {

		private void awaitStarted() {
			this.process.call(TestApplication::name);
		}

		private void startWork() {
			this.process.call((node) -> {
				node.bean(RecordedWork.class).start();
				return null;
			});
		}

		List<Work> work(Kind kind) {
			List<Work> all = this.process.call((node) -> node.bean(RecordedWork.class).work());
			return all.stream().filter((work) -> work.kind() == kind).toList();
		}

		/** Waits until some work matches, and returns the earliest that does. */
		Work awaitWork(Kind kind, Predicate<Work> condition) {
			return await(kind + " in " + this.process).pollInterval(Duration.ofMillis(200))
				.until(() -> work(kind).stream().filter(condition).min(Comparator.comparingLong(Work::start)),
						Optional::isPresent)
				.orElseThrow();
		}

	}

}
