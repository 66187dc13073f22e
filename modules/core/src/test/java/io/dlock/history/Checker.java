package io.dlock.history;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiFunction;
import java.util.function.BiPredicate;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Checks a {@link History} against every {@link Rule}.
 * <p>
 * A process pause between an action and its entry cannot cause a false positive, because
 * timestamps understate the duration of a lease: its start is recorded after it was
 * obtained, and its last valid time before its validity was checked.
 */
public final class Checker {

	/**
	 * Begins the keys that are acquired in groups. A group waits for only one of its keys
	 * at a time, so {@link Rule#WAITING} does not apply to them.
	 */
	public static final String GROUP_PREFIX = "product:";

	/** How long after a fault the store may still be reported as unavailable. */
	private static final long RECOVERY_NANOS = Duration.ofSeconds(6).toNanos();

	private static final int MAX_THREAD_GROWTH = 8;

	private static final long MAX_HEAP_GROWTH_BYTES = 16 * 1024 * 1024;

	private static final List<BiFunction<History, Limits, Stream<Violation>>> CHECKS = List.of(Checker::exclusion,
			Checker::handover, Checker::limit, Checker::deadline, Checker::tokens, Checker::events, Checker::waiting,
			Checker::timeouts, Checker::outage, Checker::leftovers, Checker::resourceUse, Checker::unexpected);

	private Checker() {
	}

	/** Counts all overlapping leases, including those that the limits would tolerate. */
	public static long overlaps(History history) {
		return exclusion(history, Limits.strict(Duration.ZERO, Duration.ZERO)).count();
	}

	/** Returns the greatest number of leases of a key that were valid together. */
	public static int maxHolders(History history, String key) {
		return holders(history.leasesByKey().getOrDefault(key, List.of()), 0).stream()
			.mapToInt(List::size)
			.max()
			.orElse(0);
	}

	/**
	 * Counts the handovers between two nodes that {@link Rule#HANDOVER} applies to.
	 * @param since the earliest time at which the former leader's work stopped
	 */
	public static long countGracefulHandovers(History history, Limits limits, long since) {
		return gracefulHandovers(history, limits)
			.filter((each) -> each.stop().at() >= since && !each.stop().node().equals(each.nextStart().node()))
			.count();
	}

	public static List<Violation> check(History history, Limits limits) {
		return CHECKS.stream().flatMap((check) -> check.apply(history, limits)).toList();
	}

	/**
	 * No lease is valid after a lease of the same key with a greater token was obtained.
	 * A writer therefore overlaps no other holder, because its token is unique. If the
	 * store loses writes, the former holder has a grace period to detect the loss.
	 */
	private static Stream<Violation> exclusion(History history, Limits limits) {
		return history.leasesByKey()
			.values()
			.stream()
			.flatMap((leases) -> checkTokenOrder(Rule.EXCLUSION, leases, history,
					(ordinary) -> overlaps(ordinary, limits), (member, other) -> member.overlaps(other, limits)));
	}

	/**
	 * Applies a check that relies on the order of tokens. A {@link RestoredMember} can be
	 * out of order, so it is compared with every other lease instead.
	 */
	private static Stream<Violation> checkTokenOrder(Rule rule, List<RecordedLease> leasesOfKey, History history,
			Function<List<RecordedLease>, Stream<Violation>> check,
			BiPredicate<RestoredMember, RecordedLease> conflicts) {
		List<RestoredMember> members = RestoredMember.among(leasesOfKey, history);
		Set<RecordedLease> restored = members.stream().map(RestoredMember::lease).collect(Collectors.toSet());
		List<RecordedLease> ordinary = leasesOfKey.stream().filter((each) -> !restored.contains(each)).toList();
		Stream<Violation> ofMembers = members.stream()
			.flatMap((member) -> ordinary.stream()
				.filter((other) -> conflicts.test(member, other))
				.limit(1)
				.map((other) -> new Violation(rule, member.lease() + " conflicts with " + other)));
		return Stream.concat(check.apply(ordinary), ofMembers);
	}

	private static Stream<Violation> overlaps(List<RecordedLease> leasesOfKey, Limits limits) {
		List<Violation> found = new ArrayList<>();
		RecordedLease longest = null;
		for (List<RecordedLease> group : leasesOfKey.stream()
			.collect(Collectors.groupingBy(RecordedLease::token, TreeMap::new, Collectors.toList()))
			.values()) {
			RecordedLease first = group.get(0);
			if (longest != null && longest.lastValidAt() > first.obtainedAt() + limits.lossDelay()) {
				found.add(new Violation(Rule.EXCLUSION, longest
						+ " was valid for %.3f ms after ".formatted((longest.lastValidAt() - first.obtainedAt()) / 1e6)
						+ first));
			}
			for (RecordedLease each : group) {
				if (longest == null || each.lastValidAt() > longest.lastValidAt()) {
					longest = each;
				}
			}
		}
		return found.stream();
	}

	/** In a graceful handover, the work of the two leaders does not overlap at all. */
	private static Stream<Violation> handover(History history, Limits limits) {
		return gracefulHandovers(history, limits).filter((each) -> each.nextStart().at() < each.stop().at())
			.map((each) -> new Violation(Rule.HANDOVER, each.nextStart() + " came before " + each.stop()));
	}

	/**
	 * Returns the handovers in which the former leader had not lost its lock. A leader
	 * can be unaware of a loss if its process was paused or the store has just lost
	 * writes.
	 */
	private static Stream<Handover> gracefulHandovers(History history, Limits limits) {
		Map<String, NavigableMap<Long, HistoryEntry.WorkStarted>> starts = new HashMap<>();
		for (HistoryEntry.WorkStarted start : history.all(HistoryEntry.WorkStarted.class)) {
			starts.computeIfAbsent(start.key(), (absent) -> new TreeMap<>()).put(start.token(), start);
		}
		List<Handover> handovers = new ArrayList<>();
		for (HistoryEntry.WorkStopped stop : history.all(HistoryEntry.WorkStopped.class)) {
			var next = starts.getOrDefault(stop.key(), new TreeMap<>()).higherEntry(stop.token());
			if (next != null && !stop.lost()) {
				handovers.add(new Handover(stop, next.getValue()));
			}
		}
		Map<List<String>, NavigableMap<Long, Deadline>> deadlines = deadlines(history);
		List<HistoryEntry.Fault> faults = history.storeFaults();
		return handovers.stream()
			.filter((each) -> !each.followsExpiry(deadlines) && !each.followsDataLoss(faults, limits));
	}

	private record Handover(HistoryEntry.WorkStopped stop, HistoryEntry.WorkStarted nextStart) {

		boolean followsExpiry(Map<List<String>, NavigableMap<Long, Deadline>> deadlines) {
			Map.Entry<Long, Deadline> grant = deadlines
				.getOrDefault(List.of(this.stop.node(), this.stop.key()), new TreeMap<>())
				.floorEntry(this.stop.token());
			return grant != null && grant.getValue().at() < this.nextStart.at();
		}

		boolean followsDataLoss(List<HistoryEntry.Fault> storeFaults, Limits limits) {
			Span undetected = new Span(this.nextStart.at() - limits.lossDelay(), this.nextStart.at());
			return limits.lossDelay() > 0 && storeFaults.stream().anyMatch((fault) -> fault.span().touches(undetected));
		}

	}

	/**
	 * Of the shared leases that are valid together, the one that was granted last has a
	 * limit that admits them all. That can be any lease that was obtained after all of
	 * them were requested. If the store loses writes, it can be any lease at all, because
	 * a renewal restores it.
	 */
	private static Stream<Violation> limit(History history, Limits limits) {
		return history.leasesByKey()
			.values()
			.stream()
			.flatMap((leases) -> holders(leases.stream().filter(RecordedLease::isShared).toList(), limits.lossDelay())
				.stream())
			.filter((holders) -> {
				long lastRequest = holders.stream().mapToLong(RecordedLease::requestedAt).max().orElseThrow();
				return holders.stream()
					.filter((each) -> limits.lossDelay() > 0 || each.obtainedAt() >= lastRequest)
					.allMatch((each) -> each.limit() < holders.size());
			})
			.map((holders) -> new Violation(Rule.LIMIT, holders.size() + " leases were valid together: " + holders));
	}

	/**
	 * Returns the leases that were valid from each acquisition until at least the given
	 * duration later.
	 */
	private static List<List<RecordedLease>> holders(List<RecordedLease> byObtained, long duration) {
		List<List<RecordedLease>> found = new ArrayList<>();
		List<RecordedLease> valid = new ArrayList<>();
		for (RecordedLease each : byObtained) {
			Predicate<RecordedLease> hasEnded = (lease) -> lease.lastValidAt() <= each.obtainedAt() + duration;
			if (!hasEnded.test(each)) {
				valid.removeIf(hasEnded);
				valid.add(each);
				found.add(List.copyOf(valid));
			}
		}
		return found;
	}

	/** A lease is valid for 0.9 TTL after the last confirmed command was sent. */
	private static Stream<Violation> deadline(History history, Limits limits) {
		Map<List<String>, NavigableMap<Long, Deadline>> deadlines = deadlines(history);
		return history.leases()
			.stream()
			.filter((lease) -> lease.lastValidAt() != HistoryEntry.NEVER)
			.flatMap((lease) -> checkDeadline(lease,
					deadlines.getOrDefault(List.of(lease.node(), lease.key()), new TreeMap<>())));
	}

	/** Indexes the last deadline of each grant by node, key and first token. */
	private static Map<List<String>, NavigableMap<Long, Deadline>> deadlines(History history) {
		Map<List<String>, NavigableMap<Long, Deadline>> deadlines = new HashMap<>();
		for (HistoryEntry.Confirmed each : history.all(HistoryEntry.Confirmed.class)) {
			deadlines.computeIfAbsent(List.of(each.node(), each.key()), (absent) -> new TreeMap<>())
				.merge(each.firstToken(), Deadline.of(each), Deadline::later);
		}
		return deadlines;
	}

	private static Stream<Violation> checkDeadline(RecordedLease lease, NavigableMap<Long, Deadline> deadlines) {
		Map.Entry<Long, Deadline> grant = deadlines.floorEntry(lease.token());
		if (grant == null || lease.token() > grant.getValue().lastToken()) {
			return Stream.of(new Violation(Rule.DEADLINE, lease + " was valid without a grant"));
		}
		long late = lease.lastValidAt() - grant.getValue().at();
		if (late <= 0) {
			return Stream.empty();
		}
		return Stream.of(new Violation(Rule.DEADLINE,
				lease + " was valid for %.3f ms after its deadline".formatted(late / 1e6)));
	}

	private record Deadline(long at, long lastToken) {

		static Deadline of(HistoryEntry.Confirmed confirmed) {
			return new Deadline(confirmed.sentAt() + confirmed.ttl() - confirmed.ttl() / 10,
					confirmed.firstToken() + confirmed.tokens() - 1);
		}

		Deadline later(Deadline other) {
			return new Deadline(Math.max(this.at, other.at), Math.max(this.lastToken, other.lastToken));
		}

	}

	/**
	 * Only shared leases have equal tokens, and a later request never gets a smaller one.
	 * If the store loses writes, a holder that has not yet detected the loss may still
	 * issue the remaining tokens of its grant.
	 */
	private static Stream<Violation> tokens(History history, Limits limits) {
		return history.leasesByKey()
			.values()
			.stream()
			.flatMap((leases) -> Stream.concat(duplicateTokens(leases),
					checkTokenOrder(Rule.TOKENS, leases, history, (ordinary) -> decreasingTokens(ordinary, limits),
							(member, other) -> member.followsGreaterToken(other, limits))));
	}

	private static Stream<Violation> duplicateTokens(List<RecordedLease> leasesOfKey) {
		List<Violation> found = new ArrayList<>();
		Map<Long, RecordedLease> seen = new HashMap<>();
		for (RecordedLease each : leasesOfKey) {
			RecordedLease former = seen.putIfAbsent(each.token(), each);
			if (former != null && !(former.isShared() && each.isShared())) {
				found.add(new Violation(Rule.TOKENS, each + " has the token of " + former));
			}
		}
		return found.stream();
	}

	private static Stream<Violation> decreasingTokens(List<RecordedLease> byObtained, Limits limits) {
		List<Violation> found = new ArrayList<>();
		RecordedLease greatest = null;
		int next = 0;
		for (RecordedLease each : byObtained.stream()
			.sorted(Comparator.comparingLong(RecordedLease::requestedAt))
			.toList()) {
			while (next < byObtained.size()
					&& byObtained.get(next).obtainedAt() + limits.lossDelay() < each.requestedAt()) {
				RecordedLease former = byObtained.get(next++);
				greatest = (greatest == null || former.token() > greatest.token()) ? former : greatest;
			}
			if (greatest != null && greatest.token() > each.token()) {
				found.add(new Violation(Rule.TOKENS, each + " came after " + greatest));
			}
		}
		return found.stream();
	}

	/**
	 * Each lease has one <em>acquired</em> event, followed by one <em>released</em> or
	 * <em>lost</em> event that matches what its holder observed. The second event may be
	 * missing if the node was killed. A node's members of a group have the same token, so
	 * their events are counted together.
	 */
	private static Stream<Violation> events(History history, Limits limits) {
		Map<History.Holding, List<HistoryEntry.Event>> events = history.all(HistoryEntry.Event.class)
			.stream()
			.filter((event) -> event.type().isOfLease())
			.collect(Collectors.groupingBy((event) -> new History.Holding(event.node(), event.key(), event.token())));
		Set<String> killed = history.killed();
		Stream<Violation> incomplete = events.entrySet()
			.stream()
			.filter((each) -> !isComplete(each.getValue(), killed.contains(each.getKey().node())))
			.map((each) -> new Violation(Rule.EVENTS, "The events of " + each.getKey() + " are " + each.getValue()));
		Stream<Violation> wrong = history.leases()
			.stream()
			.filter((lease) -> !killed.contains(lease.node()) && lease.outcome() != RecordedLease.Outcome.OPEN)
			.collect(Collectors
				.groupingBy((lease) -> List.of(lease.node(), lease.key(), lease.token(), lease.outcome())))
			.values()
			.stream()
			.filter((leases) -> countMatchingEvents(leases.get(0), events) < leases.size())
			.map((leases) -> new Violation(Rule.EVENTS, "No event matches the outcome of one of " + leases));
		return Stream.concat(incomplete, wrong);
	}

	private static long countMatchingEvents(RecordedLease lease,
			Map<History.Holding, List<HistoryEntry.Event>> events) {
		return events.getOrDefault(new History.Holding(lease.node(), lease.key(), lease.token()), List.of())
			.stream()
			.filter((event) -> event.type().name().equals(lease.outcome().name()))
			.count();
	}

	private static boolean isComplete(List<HistoryEntry.Event> events, boolean killed) {
		Map<Boolean, List<Long>> times = events.stream()
			.sorted(Comparator.comparingLong(HistoryEntry.Event::at))
			.collect(Collectors.partitioningBy((each) -> each.type() == HistoryEntry.EventType.ACQUIRED,
					Collectors.mapping(HistoryEntry.Event::at, Collectors.toList())));
		List<Long> acquisitions = times.get(true);
		List<Long> ends = times.get(false);
		boolean shared = events.stream().allMatch(HistoryEntry.Event::shared);
		return (shared || acquisitions.size() == 1)
				&& (killed ? ends.size() <= acquisitions.size() : ends.size() == acquisitions.size())
				&& IntStream.range(0, ends.size()).allMatch((i) -> acquisitions.get(i) <= ends.get(i));
	}

	/**
	 * In the absence of faults, no node waits longer than a TTL for a free lock. A paused
	 * or killed node may delay the others by one TTL as the holder, and by another as the
	 * head of the queue.
	 */
	private static Stream<Violation> waiting(History history, Limits limits) {
		List<HistoryEntry.Fault> faults = history.all(HistoryEntry.Fault.class);
		Spans tolerated = new Spans(faults.stream().map((fault) -> toleratedDelay(fault, limits)).toList());
		Map<String, Spans> busy = busy(history);
		Map<String, Spans> paused = faults.stream()
			.collect(Collectors.groupingBy(HistoryEntry.Fault::node, Collectors
				.collectingAndThen(Collectors.mapping(HistoryEntry.Fault::span, Collectors.toList()), Spans::new)));
		Spans none = new Spans(List.of());
		return waits(history).filter((wait) -> wait.span().length() > limits.ttl() + limits.slack())
			.flatMap((wait) -> busy.getOrDefault(wait.key(), none)
				.outside(wait.span())
				.stream()
				.flatMap((free) -> tolerated.outside(free).stream())
				.flatMap((free) -> paused.getOrDefault(wait.node(), none).outside(free).stream())
				.filter((free) -> free.length() > limits.ttl() + limits.slack())
				.map((free) -> new Violation(Rule.WAITING, "%s waited for '%s' although it was free for %d ms, from %d"
					.formatted(wait.node(), wait.key(), free.length() / 1_000_000, free.from()))));
	}

	private static Map<String, Spans> busy(History history) {
		return history.leasesByKey()
			.entrySet()
			.stream()
			.collect(Collectors.toMap(Map.Entry::getKey, (key) -> new Spans(
					key.getValue().stream().map((each) -> new Span(each.obtainedAt(), each.endedAt())).toList())));
	}

	private static Span toleratedDelay(HistoryEntry.Fault fault, Limits limits) {
		return fault.affectsStore() ? fault.span() : new Span(fault.beganAt(), fault.beganAt() + limits.ttl());
	}

	private static Stream<Wait> waits(History history) {
		List<Wait> waits = new ArrayList<>();
		history.all(HistoryEntry.FailedAttempt.class)
			.forEach((each) -> waits
				.add(new Wait(each.node(), each.key(), new Span(each.requestedAt(), each.endedAt()))));
		history.leases()
			.forEach((each) -> waits
				.add(new Wait(each.node(), each.key(), new Span(each.requestedAt(), each.obtainedAt()))));
		return waits.stream().filter((wait) -> !wait.key().startsWith(GROUP_PREFIX));
	}

	private record Wait(String node, String key, Span span) {
	}

	/**
	 * A timed wait ends on time, unless its process is paused. The waiter then leaves the
	 * store's queue, so time during which the store is faulty does not count.
	 */
	private static Stream<Violation> timeouts(History history, Limits limits) {
		return history.all(HistoryEntry.FailedAttempt.class)
			.stream()
			.filter((each) -> each.timeout() != Long.MAX_VALUE)
			.filter((each) -> overrun(each, history) > limits.slack())
			.filter((each) -> history.all(HistoryEntry.Fault.class)
				.stream()
				.noneMatch((fault) -> fault.node().equals(each.node())
						&& fault.span().touches(new Span(each.requestedAt(), each.endedAt()))))
			.map((each) -> new Violation(Rule.TIMEOUTS, each + " took too long"));
	}

	private static long overrun(HistoryEntry.FailedAttempt attempt, History history) {
		long deadline = attempt.requestedAt() + attempt.timeout();
		if (attempt.endedAt() <= deadline) {
			return 0;
		}
		Spans faulty = new Spans(history.storeFaults().stream().map(HistoryEntry.Fault::span).toList());
		return faulty.outside(new Span(deadline, attempt.endedAt())).stream().mapToLong(Span::length).sum();
	}

	/**
	 * The store is reported as unavailable only during a fault or soon after it. Replicas
	 * that must acknowledge a lock need several seconds to follow a new master.
	 */
	private static Stream<Violation> outage(History history, Limits limits) {
		return history.all(HistoryEntry.FailedAttempt.class)
			.stream()
			.filter((each) -> each.reason() == HistoryEntry.FailureReason.UNAVAILABLE)
			.filter((each) -> history.all(HistoryEntry.Fault.class)
				.stream()
				.noneMatch((fault) -> new Span(fault.beganAt(), fault.endedAt() + limits.slack() + RECOVERY_NANOS)
					.touches(new Span(each.requestedAt(), each.endedAt()))))
			.map((each) -> new Violation(Rule.OUTAGE, each + " without any fault"));
	}

	/** No key is left in the store. */
	private static Stream<Violation> leftovers(History history, Limits limits) {
		return history.all(HistoryEntry.Leftover.class)
			.stream()
			.map((each) -> new Violation(Rule.LEFTOVERS, each.key() + " was left in the store"));
	}

	/** A node's thread count and heap usage do not grow significantly. */
	private static Stream<Violation> resourceUse(History history, Limits limits) {
		Map<String, List<HistoryEntry.ResourceUse>> byNode = history.all(HistoryEntry.ResourceUse.class)
			.stream()
			.sorted(Comparator.comparingLong(HistoryEntry.ResourceUse::at))
			.collect(Collectors.groupingBy(HistoryEntry.ResourceUse::node));
		return byNode.values().stream().flatMap((samples) -> {
			HistoryEntry.ResourceUse first = samples.get(0);
			HistoryEntry.ResourceUse last = samples.get(samples.size() - 1);
			boolean stable = last.threads().size() <= first.threads().size() + MAX_THREAD_GROWTH
					&& last.heap() <= first.heap() + MAX_HEAP_GROWTH_BYTES;
			return stable ? Stream.empty() : Stream.of(new Violation(Rule.RESOURCE_USE, first + " grew to " + last));
		});
	}

	/**
	 * Nothing unexpected was recorded, and every lease ended unless its node was killed.
	 */
	private static Stream<Violation> unexpected(History history, Limits limits) {
		return Stream.concat(
				history.all(HistoryEntry.Unexpected.class)
					.stream()
					.map((each) -> new Violation(Rule.UNEXPECTED,
							each.node() + " at " + each.at() + ": " + each.description())),
				history.leases()
					.stream()
					.filter((each) -> each.outcome() == RecordedLease.Outcome.OPEN)
					.map((each) -> new Violation(Rule.UNEXPECTED, each + " never ended")));
	}

}
