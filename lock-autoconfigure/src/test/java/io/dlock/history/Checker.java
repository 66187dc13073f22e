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
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Checks whether a history breaks a {@link Rule}.
 * <p>
 * Everything that it reports has happened, even if a process stopped between an action
 * and its entry. Times are recorded so that a lease looks shorter than it was: its start
 * after it was obtained, and its last valid time before the check.
 */
public final class Checker {

	private static final List<BiFunction<History, Limits, Stream<Violation>>> CHECKS = List.of(Checker::exclusion,
			Checker::deadline, Checker::tokens, Checker::events, Checker::waiting, Checker::patience, Checker::outage,
			Checker::leftovers, Checker::vitals, Checker::strange);

	private Checker() {
	}

	/** Counts leases that were valid after one with a greater token, allowed or not. */
	public static long overlaps(History history) {
		return exclusion(history, Limits.strict(Duration.ZERO, Duration.ZERO)).count();
	}

	public static List<Violation> check(History history, Limits limits) {
		return CHECKS.stream().flatMap((check) -> check.apply(history, limits)).toList();
	}

	/**
	 * No lease is valid after another one of its key with a greater token has been
	 * obtained. If the store loses writes, the former holder has some time to notice its
	 * loss.
	 */
	private static Stream<Violation> exclusion(History history, Limits limits) {
		return history.leasesByKey().values().stream().flatMap((tenures) -> overlaps(tenures, limits));
	}

	private static Stream<Violation> overlaps(List<RecordedLease> ofOneKey, Limits limits) {
		List<Violation> found = new ArrayList<>();
		RecordedLease longest = null;
		for (RecordedLease each : ofOneKey.stream().sorted(Comparator.comparingLong(RecordedLease::token)).toList()) {
			if (longest != null && longest.lastValidAt() > each.obtainedAt() + limits.lossDelay()) {
				found.add(new Violation(Rule.EXCLUSION, longest
						+ " was valid for %.3f ms after ".formatted((longest.lastValidAt() - each.obtainedAt()) / 1e6)
						+ each));
			}
			if (longest == null || each.lastValidAt() > longest.lastValidAt()) {
				longest = each;
			}
		}
		return found.stream();
	}

	/** A lease is valid for 0.9 TTL from the sending of the last confirmed command. */
	private static Stream<Violation> deadline(History history, Limits limits) {
		Map<List<String>, NavigableMap<Long, Deadline>> deadlines = new HashMap<>();
		for (HistoryEntry.Confirmed each : history.all(HistoryEntry.Confirmed.class)) {
			deadlines.computeIfAbsent(List.of(each.node(), each.key()), (absent) -> new TreeMap<>())
				.merge(each.firstToken(), Deadline.of(each), Deadline::later);
		}
		return history.leases()
			.stream()
			.filter((tenure) -> tenure.lastValidAt() != HistoryEntry.NEVER)
			.flatMap((tenure) -> judge(tenure,
					deadlines.getOrDefault(List.of(tenure.node(), tenure.key()), new TreeMap<>())));
	}

	private static Stream<Violation> judge(RecordedLease tenure, NavigableMap<Long, Deadline> deadlines) {
		Map.Entry<Long, Deadline> grant = deadlines.floorEntry(tenure.token());
		if (grant == null || tenure.token() > grant.getValue().lastToken()) {
			return Stream.of(new Violation(Rule.DEADLINE, tenure + " was valid without a grant"));
		}
		long late = tenure.lastValidAt() - grant.getValue().at();
		return (late > 0) ? Stream
			.of(new Violation(Rule.DEADLINE, tenure + " was valid for %.3f ms after its time".formatted(late / 1e6)))
				: Stream.empty();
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
	 * No token is issued twice, and a later request gets a greater one. If the store
	 * loses writes, a holder that has not noticed it may use up its tokens.
	 */
	private static Stream<Violation> tokens(History history, Limits limits) {
		return history.leasesByKey()
			.values()
			.stream()
			.flatMap((tenures) -> Stream.concat(repetitions(tenures), falls(tenures, limits)));
	}

	private static Stream<Violation> repetitions(List<RecordedLease> ofOneKey) {
		List<Violation> found = new ArrayList<>();
		Map<Long, RecordedLease> seen = new HashMap<>();
		for (RecordedLease each : ofOneKey) {
			RecordedLease former = seen.putIfAbsent(each.token(), each);
			if (former != null) {
				found.add(new Violation(Rule.TOKENS, each + " has the token of " + former));
			}
		}
		return found.stream();
	}

	private static Stream<Violation> falls(List<RecordedLease> byObtained, Limits limits) {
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
	 * A lease has one <em>acquired</em> event and after it one <em>released</em> or
	 * <em>lost</em>, the one that its holder found as well. A node that was killed may
	 * owe the second.
	 */
	private static Stream<Violation> events(History history, Limits limits) {
		Map<History.Holding, List<HistoryEntry.Event>> events = history.all(HistoryEntry.Event.class)
			.stream()
			.filter((event) -> event.what().isOfLease())
			.collect(Collectors.groupingBy((event) -> new History.Holding(event.node(), event.key(), event.token())));
		Set<String> killed = history.killed();
		Stream<Violation> incomplete = events.entrySet()
			.stream()
			.filter((each) -> !isComplete(each.getValue(), killed.contains(each.getKey().node())))
			.map((each) -> new Violation(Rule.EVENTS, "The events of " + each.getKey() + " are " + each.getValue()));
		Stream<Violation> wrong = history.leases()
			.stream()
			.filter((tenure) -> !killed.contains(tenure.node()) && tenure.outcome() != RecordedLease.Outcome.OPEN)
			.filter((tenure) -> events
				.getOrDefault(new History.Holding(tenure.node(), tenure.key(), tenure.token()), List.of())
				.stream()
				.noneMatch((event) -> event.what().name().equals(tenure.outcome().name())))
			.map((tenure) -> new Violation(Rule.EVENTS, "No event says how this ended: " + tenure));
		return Stream.concat(incomplete, wrong);
	}

	private static boolean isComplete(List<HistoryEntry.Event> events, boolean killed) {
		List<HistoryEntry.Event> begins = events.stream()
			.filter((each) -> each.what() == HistoryEntry.What.ACQUIRED)
			.toList();
		List<HistoryEntry.Event> ends = events.stream()
			.filter((each) -> each.what() != HistoryEntry.What.ACQUIRED)
			.toList();
		if (begins.size() != 1 || ends.size() > 1) {
			return false;
		}
		return ends.isEmpty() ? killed : begins.get(0).at() <= ends.get(0).at();
	}

	/**
	 * No node waits for a free lock for longer than a TTL without a fault. A node that is
	 * stopped or killed may cost the others one TTL as the holder, and one as the first
	 * in the queue.
	 */
	private static Stream<Violation> waiting(History history, Limits limits) {
		List<HistoryEntry.Fault> faults = history.all(HistoryEntry.Fault.class);
		Spans excused = new Spans(faults.stream().map((fault) -> excuse(fault, limits)).toList());
		Map<String, Spans> busy = busy(history);
		Map<String, Spans> standingStill = faults.stream()
			.collect(Collectors.groupingBy(HistoryEntry.Fault::node, Collectors
				.collectingAndThen(Collectors.mapping(HistoryEntry.Fault::span, Collectors.toList()), Spans::new)));
		Spans none = new Spans(List.of());
		return waits(history).filter((wait) -> wait.span().length() > limits.ttl() + limits.slack())
			.flatMap((wait) -> busy.getOrDefault(wait.key(), none)
				.outside(wait.span())
				.stream()
				.flatMap((free) -> excused.outside(free).stream())
				.flatMap((free) -> standingStill.getOrDefault(wait.node(), none).outside(free).stream())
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

	private static Span excuse(HistoryEntry.Fault fault, Limits limits) {
		return fault.node().isEmpty() ? fault.span() : new Span(fault.beganAt(), fault.beganAt() + limits.ttl());
	}

	private static Stream<Wait> waits(History history) {
		List<Wait> waits = new ArrayList<>();
		history.all(HistoryEntry.FailedAttempt.class)
			.forEach((each) -> waits
				.add(new Wait(each.node(), each.key(), new Span(each.requestedAt(), each.endedAt()))));
		history.leases()
			.forEach((each) -> waits
				.add(new Wait(each.node(), each.key(), new Span(each.requestedAt(), each.obtainedAt()))));
		return waits.stream();
	}

	private record Wait(String node, String key, Span span) {
	}

	/** A timed wait ends on time, unless its own process is stopped. */
	private static Stream<Violation> patience(History history, Limits limits) {
		return history.all(HistoryEntry.FailedAttempt.class)
			.stream()
			.filter((each) -> each.patience() != Long.MAX_VALUE)
			.filter((each) -> each.endedAt() - each.requestedAt() - each.patience() > limits.slack())
			.filter((each) -> history.all(HistoryEntry.Fault.class)
				.stream()
				.noneMatch((fault) -> fault.node().equals(each.node())
						&& fault.span().touches(new Span(each.requestedAt(), each.endedAt()))))
			.map((each) -> new Violation(Rule.TIMEOUTS, each + " took too long"));
	}

	/**
	 * The store is reported as unavailable only during a fault or soon after it. Replicas
	 * that have to acknowledge a lock need some seconds to follow a new master.
	 */
	private static Stream<Violation> outage(History history, Limits limits) {
		return history.all(HistoryEntry.FailedAttempt.class)
			.stream()
			.filter((each) -> each.why() == HistoryEntry.Why.UNAVAILABLE)
			.filter((each) -> history.all(HistoryEntry.Fault.class)
				.stream()
				.noneMatch((fault) -> new Span(fault.beganAt(), fault.endedAt() + limits.slack() + RECOVERY)
					.touches(new Span(each.requestedAt(), each.endedAt()))))
			.map((each) -> new Violation(Rule.OUTAGE, each + " without any fault"));
	}

	/** No key is left in the store. */
	private static Stream<Violation> leftovers(History history, Limits limits) {
		return history.all(HistoryEntry.Leftover.class)
			.stream()
			.map((each) -> new Violation(Rule.LEFTOVERS, each.key() + " is still there"));
	}

	private static final long RECOVERY = 6_000_000_000L;

	private static final int MORE_THREADS = 8;

	private static final long MORE_HEAP = 16 * 1024 * 1024;

	/** At the end a node uses about as many threads and bytes as after its start. */
	private static Stream<Violation> vitals(History history, Limits limits) {
		Map<String, List<HistoryEntry.ResourceUse>> byNode = history.all(HistoryEntry.ResourceUse.class)
			.stream()
			.sorted(Comparator.comparingLong(HistoryEntry.ResourceUse::at))
			.collect(Collectors.groupingBy(HistoryEntry.ResourceUse::node));
		return byNode.values().stream().flatMap((vitals) -> {
			HistoryEntry.ResourceUse first = vitals.get(0);
			HistoryEntry.ResourceUse last = vitals.get(vitals.size() - 1);
			boolean flat = last.threads().size() <= first.threads().size() + MORE_THREADS
					&& last.heap() <= first.heap() + MORE_HEAP;
			return flat ? Stream.empty() : Stream.of(new Violation(Rule.RESOURCE_USE, first + " has become " + last));
		});
	}

	/** Nothing unexpected is there, and each lease has ended, or its node was killed. */
	private static Stream<Violation> strange(History history, Limits limits) {
		return Stream.concat(
				history.all(HistoryEntry.Unexpected.class)
					.stream()
					.map((each) -> new Violation(Rule.UNEXPECTED,
							each.node() + " at " + each.at() + ": " + each.what())),
				history.leases()
					.stream()
					.filter((each) -> each.outcome() == RecordedLease.Outcome.OPEN)
					.map((each) -> new Violation(Rule.UNEXPECTED, each + " has no end")));
	}

}
