package io.dlock.internal.job.history;

import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.List;
import java.util.stream.Stream;

import io.dlock.internal.job.definition.JobDefinition;
import io.dlock.internal.job.history.ExecutionRecord.State;
import io.dlock.internal.job.scheduling.JobTask;
import org.jspecify.annotations.Nullable;

/**
 * Parses job histories from a compact notation such as
 * {@code FAILED 1 12:00 12:00 12:01; SUCCEEDED 1 11:00}. Each execution consists of its
 * state, attempt, scheduled time and, optionally, its start and end, where "?" is an
 * unknown end. The latest execution comes first.
 */
public final class TestHistories {

	private TestHistories() {
	}

	static JobHistory history(@Nullable String executions) {
		return (executions == null) ? JobHistory.EMPTY : new JobHistory(0, executions(executions));
	}

	static List<ExecutionRecord> executions(String text) {
		return Stream.of(text.split("; ", -1)).map(TestHistories::execution).toList();
	}

	private static ExecutionRecord execution(String text) {
		String[] parts = text.split(" ", -1);
		State state = State.valueOf(parts[0]);
		Instant time = time(parts[2]);
		Instant start = (parts.length > 3) ? time(parts[3]) : time;
		boolean endUnknown = state == State.RUNNING || parts[parts.length - 1].equals("?");
		Duration duration = endUnknown ? null : Duration.between(start, (parts.length > 4) ? time(parts[4]) : start);
		return new ExecutionRecord(time, start, duration, "a", state, Integer.parseInt(parts[1]), 0, "");
	}

	/** Returns a time on an arbitrary day. */
	static Instant time(String text) {
		return LocalTime.parse(text).atDate(LocalDate.ofEpochDay(100)).toInstant(ZoneOffset.UTC);
	}

	public static JobHistory parse(String metadata) {
		return JobHistory.parse(metadata);
	}

	public static int nextAttempt(List<ExecutionRecord> executions, int maxRetries, JobPause pause) {
		return ExecutionPlanner.nextAttempt(executions, maxRetries, pause);
	}

	public static String scheduledSinceName(JobDefinition job, JobTask task) {
		return JobMetadata.scheduledSinceName(job, task);
	}

}
