package io.dlock.internal.store.redis.sentinel;

import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

import org.jspecify.annotations.Nullable;

/**
 * Decides which server is the master when the sentinels disagree.
 * <ol>
 * <li>The greatest configuration epoch wins, as it does among the sentinels themselves.
 * <li>Without a greater epoch, another server needs a majority of all sentinels,
 * including the silent ones. Every failover raises the epoch, so a minority that names
 * such a server is stray: it has typically restarted from an outdated configuration.
 * <li>If the epochs are unknown, a failover cannot be told from a stray sentinel, and
 * half of the responding sentinels suffice.
 * <li>A report that has been overruled does not count again until it changes. Otherwise a
 * lagging sentinel would send the instance back to the former master as soon as the
 * up-to-date sentinels become unreachable.
 * <li>Epochs restart at 0 when the sentinels are set up from scratch. The selected master
 * then takes the smaller epoch that the sentinels report for it. Another server with a
 * smaller epoch is selected only as a {@linkplain #mayFallBack last resort}.
 * </ol>
 * All times are values of {@link System#nanoTime()}. This class is not thread-safe.
 */
final class MasterSelector {

	/** A sentinel that has been silent for longer than this has no vote. */
	private static final Duration REPORT_LIFETIME = Duration.ofMillis(500);

	/** The number of sentinels that count, whether or not they have ever responded. */
	private int sentinels;

	/** The latest report of each sentinel, by the name of the sentinel. */
	private final Map<String, Report> reports = new HashMap<>();

	private @Nullable MasterConfiguration master;

	private long selectedAt;

	private boolean committed;

	/** When the selected master last proved unusable, or null if it never did. */
	private @Nullable Long failedAt;

	/**
	 * When the last sentinel stopped reporting the selected master, or null while one
	 * still reports it.
	 */
	private @Nullable Long abandonedAt;

	MasterSelector(int sentinels) {
		this.sentinels = sentinels;
	}

	/** See {@link SentinelListener#onSentinels}. */
	void setSentinels(Set<String> names, int count) {
		this.reports.keySet().retainAll(names);
		this.sentinels = count;
	}

	/**
	 * Records the report of a sentinel and revises the selection.
	 * @return whether another server has replaced the selected master
	 */
	boolean report(String sentinel, MasterConfiguration reported, long now) {
		Report previous = this.reports.get(sentinel);
		boolean overruled = previous != null && previous.overruled() && previous.master().equals(reported);
		this.reports.put(sentinel, new Report(reported, now, overruled));
		MasterConfiguration current = this.master;
		if (current == null) {
			select(reported, now);
			return false;
		}
		trackAbandonment(now);
		return revise(current, now);
	}

	private boolean revise(MasterConfiguration current, long now) {
		boolean mayFallBack = mayFallBack(now);
		MasterConfiguration winner = countVotes(current, mayFallBack, now);
		if (winner == null) {
			return false;
		}
		if (winner.hasSameAddress(current)) {
			if (winner.epoch() > current.epoch() || !isEpochReported(current, now)) {
				this.master = winner;
			}
			return false;
		}
		if (winner.epoch() < current.epoch() && !mayFallBack) {
			return false;
		}
		if (needsMajority(winner, current) && !hasMajority(winner, now)) {
			return false;
		}
		select(winner, now);
		return true;
	}

	/** A starting instance is exempt, because {@link #isSettled} checks its selection. */
	private boolean needsMajority(MasterConfiguration candidate, MasterConfiguration current) {
		return this.committed && (candidate.hasEpoch() || current.hasEpoch()) && !candidate.supersedes(current);
	}

	private boolean hasMajority(MasterConfiguration server, long now) {
		return 2 * countSupporters(server, now) > this.sentinels;
	}

	private long countSupporters(MasterConfiguration server, long now) {
		return freshReports(now).stream().filter((report) -> report.master().hasSameAddress(server)).count();
	}

	private @Nullable MasterConfiguration countVotes(MasterConfiguration current, boolean includeOverruled, long now) {
		List<MasterConfiguration> votes = freshReports(now).stream()
			.filter((report) -> includeOverruled || !report.isLagging(current))
			.map(Report::master)
			.toList();
		Comparator<MasterConfiguration> ranking = Comparator.comparingLong(MasterConfiguration::epoch)
			.thenComparingLong((candidate) -> votes.stream().filter(candidate::hasSameAddress).count())
			.thenComparing((candidate) -> winsTie(candidate, current));
		return votes.stream().max(ranking).orElse(null);
	}

	/**
	 * A sentinel that no longer reports the master in use is more up to date than one
	 * that still does. Before the first use, nothing distinguishes the two, so the
	 * selection stands.
	 */
	private boolean winsTie(MasterConfiguration candidate, MasterConfiguration current) {
		boolean incumbent = candidate.hasSameAddress(current);
		return this.committed ? !incumbent : incumbent;
	}

	/**
	 * Returns whether reports that appear to be outdated may replace the selected master,
	 * because it is unusable or all sentinels have abandoned it. Both cases wait for the
	 * demotion time, so that the replacement cannot be a former master that still accepts
	 * writes.
	 */
	private boolean mayFallBack(long now) {
		boolean unusable = this.failedAt != null && now - this.failedAt < REPORT_LIFETIME.toNanos();
		if (unusable && hasDemotionTimeElapsed(this.selectedAt, now)) {
			return true;
		}
		return this.abandonedAt != null && hasDemotionTimeElapsed(this.abandonedAt, now);
	}

	private void trackAbandonment(long now) {
		if (this.reports.values().stream().anyMatch((report) -> isSelected(report.master()))) {
			this.abandonedAt = null;
		}
		else if (this.abandonedAt == null) {
			this.abandonedAt = now;
		}
	}

	/**
	 * Returns whether a sentinel has recently reported the epoch of the selected master.
	 * An epoch that none reports must be dropped, or it would outrank later failovers.
	 */
	private boolean isEpochReported(MasterConfiguration current, long now) {
		return recentMasters(now).anyMatch((reported) -> reported.epoch() >= current.epoch());
	}

	/** Returns the reported masters, including those of briefly silent sentinels. */
	private Stream<MasterConfiguration> recentMasters(long now) {
		return this.reports.values()
			.stream()
			.filter((report) -> !hasDemotionTimeElapsed(report.receivedAt(), now))
			.map(Report::master);
	}

	private void select(MasterConfiguration selected, long now) {
		this.master = selected;
		this.selectedAt = now;
		this.failedAt = null;
		this.abandonedAt = null;
		if (this.committed) {
			overruleConflictingReports();
		}
	}

	private void overruleConflictingReports() {
		this.reports.replaceAll(
				(sentinel, report) -> new Report(report.master(), report.receivedAt(), !isSelected(report.master())));
	}

	/** Records that the selected master is unreachable or rejects writes. */
	void connectionFailed(long now) {
		this.failedAt = now;
	}

	/** Returns the selected master, or {@code null} if no sentinel is responding. */
	@Nullable MasterConfiguration master(long now) {
		return freshReports(now).isEmpty() ? null : this.master;
	}

	/** Returns whether the given server is the selected master. */
	boolean isSelected(MasterConfiguration server) {
		return this.master != null && this.master.hasSameAddress(server);
	}

	/** Returns whether a responding sentinel reports another server than the selected. */
	boolean isDisputed(long now) {
		return freshReports(now).stream().anyMatch((report) -> !isSelected(report.master()));
	}

	/** Returns whether sentinels respond, but none of them reports the given server. */
	boolean isContradicted(MasterConfiguration server, long now) {
		return !freshReports(now).isEmpty() && countSupporters(server, now) == 0;
	}

	/** Returns what a sentinel reports, or {@code null} if it is silent. */
	@Nullable MasterConfiguration reportOf(String sentinel, long now) {
		Report report = this.reports.get(sentinel);
		return (report != null && report.isFresh(now)) ? report.master() : null;
	}

	/** Returns whether the selection has been unchanged for the given time. */
	boolean hasStoodFor(Duration time, long now) {
		return this.master != null && now - this.selectedAt >= time.toNanos();
	}

	/**
	 * Returns whether a starting instance can rely on the selection. Such an instance has
	 * not seen which sentinel changed its report. Without a majority of all sentinels, it
	 * never chooses between two servers with the same epoch. An uncontested minority with
	 * epoch 0 may be stray too, so the silent sentinels are given time to contradict it.
	 * <p>
	 * Without epochs, the instance needs a majority of the responding sentinels, or must
	 * wait until a former master would have been demoted.
	 * @param minAge how long the selection must have been unchanged
	 */
	boolean isSettled(Duration minAge, long now) {
		MasterConfiguration current = this.master;
		if (current == null || !hasStoodFor(minAge, now)) {
			return false;
		}
		if (hasMajority(current, now)) {
			return true;
		}
		boolean waited = hasDemotionTimeElapsed(this.selectedAt, now);
		if (!current.hasEpoch()) {
			return waited || 2 * countSupporters(current, now) > freshReports(now).size();
		}
		boolean contested = recentMasters(now).anyMatch((other) -> !isSelected(other) && !current.supersedes(other));
		return !contested && (current.resultsFromFailover() || waited);
	}

	/**
	 * Commits the instance to the selected master. Until then, the selection only
	 * reflects the order in which the first reports arrived, and overrules no sentinel.
	 */
	void commit() {
		this.committed = true;
		overruleConflictingReports();
	}

	private List<Report> freshReports(long now) {
		return this.reports.values().stream().filter((report) -> report.isFresh(now)).toList();
	}

	private static boolean hasDemotionTimeElapsed(long since, long now) {
		return now - since >= MasterConfiguration.DEMOTION_TIME.toNanos();
	}

	/**
	 * The latest report of a sentinel.
	 *
	 * @param overruled whether the sentinel was already reporting this master when
	 * another one was selected
	 */
	private record Report(MasterConfiguration master, long receivedAt, boolean overruled) {

		boolean isFresh(long now) {
			return now - this.receivedAt < REPORT_LIFETIME.toNanos();
		}

		/** A sentinel with the current epoch was outvoted, but has missed no failover. */
		boolean isLagging(MasterConfiguration current) {
			return this.overruled && !(current.hasEpoch() && this.master.epoch() == current.epoch());
		}

	}

}
