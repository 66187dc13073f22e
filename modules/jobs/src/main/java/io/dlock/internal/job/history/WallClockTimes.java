package io.dlock.internal.job.history;

import java.time.DateTimeException;
import java.time.Instant;
import java.time.ZoneId;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;

import io.dlock.internal.job.scheduling.FireTimes;
import io.dlock.internal.job.scheduling.Schedule;

/**
 * Keeps instances in different time zones from each running a daily job whose cron
 * expression has no zone. If the job has run for 02:00 in Berlin, an instance in London
 * skips its own 02:00 of that day. Conversely, an instance in Berlin that replaces one in
 * London between those two times runs that day's execution.
 * <p>
 * An execution does not record its zone. However, each schedule is stored with the zone
 * of its instance, so the zone is the one in which the scheduled time is a fire time.
 * More frequent jobs are excluded, because a change of zone would suspend them for hours.
 */
final class WallClockTimes {

	private WallClockTimes() {
	}

	/**
	 * Returns the latest of some fire times for which the job has run in another zone, or
	 * {@link Instant#MIN} if there is none.
	 */
	static Instant coveredUntil(StoredJobState state, FireTimes fireTimes) {
		Instant covered = Instant.MIN;
		for (ZoneId zone : findOtherZones(state, fireTimes).keySet()) {
			for (ExecutionRecord execution : state.history().executions()) {
				Instant local = fireTimes.translateFrom(zone, execution.scheduledTime());
				if (local.isAfter(covered) && fireTimes.firesOnlyAt(local) && ranForOtherZone(state, execution)) {
					covered = local;
				}
			}
		}
		return covered;
	}

	/**
	 * Returns from when a new zone takes over the fire times of an earlier one, or
	 * {@link Instant#MAX} if there is nothing to take over.
	 * @param earliest the time before which executions are skipped, in the earlier zone
	 */
	static Instant takenOverSince(StoredJobState state, FireTimes fireTimes, Instant earliest) {
		Instant zoneSince = Objects.requireNonNullElse(
				JobMetadata.readTimestamp(state.lock(), JobMetadata.zoneName(state.job(), fireTimes)), state.now());
		Instant takenOver = Instant.MAX;
		for (Map.Entry<ZoneId, Instant> zone : findOtherZones(state, fireTimes).entrySet()) {
			Instant translated = fireTimes.translateFrom(zone.getKey(), earliest);
			Instant since = translated.isAfter(zone.getValue()) ? translated : zone.getValue();
			Instant first = fireTimes.after(since);
			if (first != null && !first.isAfter(zoneSince) && fireTimes.firesOnlyAt(first)
					&& since.isBefore(takenOver)) {
				takenOver = since;
			}
		}
		return takenOver;
	}

	/** Returns the other zones of an expression, and when each was first seen. */
	private static Map<ZoneId, Instant> findOtherZones(StoredJobState state, FireTimes fireTimes) {
		Map<ZoneId, Instant> zones = new HashMap<>();
		// A declaration that has a zone is the whole name, so nothing follows it.
		String prefix = JobMetadata.scheduledSincePrefix(state.job()) + fireTimes.declaration() + " ";
		JobMetadata.readSchedules(state.lock(), state.job()).forEach((name, since) -> {
			if (name.startsWith(prefix) && !name.endsWith(fireTimes.toString())) {
				try {
					zones.put(ZoneId.of(name.substring(prefix.length())), since);
				}
				catch (DateTimeException ex) {
					// The other instance has a later time zone database.
				}
			}
		});
		return zones;
	}

	/**
	 * The job's other schedules may coincide with another zone, and an execution in the
	 * future shows that the store's clock was wrong.
	 */
	private static boolean ranForOtherZone(StoredJobState state, ExecutionRecord execution) {
		Instant time = execution.scheduledTime();
		return execution.attempt() > 0 && time.isBefore(state.now().plus(ExecutionPlanner.MAX_CLOCK_CORRECTION))
				&& state.schedules().stream().noneMatch((schedule) -> firesAt(schedule, time));
	}

	private static boolean firesAt(Schedule schedule, Instant time) {
		return schedule.fireTimes() != null && time.equals(schedule.after(time.minusNanos(1)));
	}

}
