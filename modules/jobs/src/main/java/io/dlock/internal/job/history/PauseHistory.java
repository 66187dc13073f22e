package io.dlock.internal.job.history;

import java.time.Instant;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The pauses of a job during its latest execution. A scheduled time in a pause does not
 * count as skipped. The pauses are stored because the instance that runs the job can miss
 * any number of them between two polls.
 *
 * @param endsByStart the end of each pause by its start, in epoch milliseconds
 */
public record PauseHistory(NavigableMap<Long, Long> endsByStart) {

	private static final Pattern PAUSE = Pattern.compile("(\\d{1,15})-(\\d{1,15})");

	/** Limits the entry to 28 KB if a script keeps pausing an execution that hangs. */
	private static final int MAX_PAUSES = 1000;

	/** Parses the pauses that have ended, and adds the current one, if any. */
	static PauseHistory parse(String metadata, JobPause current) {
		NavigableMap<Long, Long> endsByStart = new TreeMap<>();
		PAUSE.matcher(metadata)
			.results()
			.forEach((pause) -> endsByStart.put(Long.valueOf(pause.group(1)), Long.valueOf(pause.group(2))));
		if (current.active()) {
			endsByStart.put(current.changedAt().toEpochMilli(), Long.MAX_VALUE);
		}
		return new PauseHistory(endsByStart);
	}

	/** Returns the metadata value for a resumption during an execution. */
	String formatResumed(Instant resumedAt, ExecutionRecord execution) {
		return this.endsByStart.entrySet()
			.stream()
			.skip(Math.max(0, this.endsByStart.size() - MAX_PAUSES))
			.filter((pause) -> pause.getValue() > execution.scheduledTime().toEpochMilli())
			.map((pause) -> pause.getKey() + "-" + Math.min(pause.getValue(), resumedAt.toEpochMilli()))
			.collect(Collectors.joining("\n"));
	}

	/** Returns whether the job was paused at a time. */
	public boolean contains(Instant time) {
		Map.Entry<Long, Long> pause = this.endsByStart.floorEntry(time.toEpochMilli());
		return pause != null && time.toEpochMilli() <= pause.getValue();
	}

}
