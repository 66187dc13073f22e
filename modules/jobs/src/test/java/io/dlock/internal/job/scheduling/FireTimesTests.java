package io.dlock.internal.job.scheduling;

import java.time.Duration;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.zone.ZoneOffsetTransition;
import java.util.List;
import java.util.Random;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.mockito.Mockito;

import org.springframework.scheduling.Trigger;
import org.springframework.scheduling.TriggerContext;
import org.springframework.scheduling.support.CronExpression;
import org.springframework.scheduling.support.CronTrigger;
import org.springframework.scheduling.support.SimpleTriggerContext;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.verify;

/**
 * Tests for {@link FireTimes}.
 */
class FireTimesTests {

	@Test
	void intervalIsMeasuredBetweenTwoFireTimes() {
		assertThat(Schedule.of(new FireTimes(new CronTrigger("* * * * * *"))).interval()).hasSeconds(1);
	}

	@Test
	void nextExecutionReturnsEveryFireTime() {
		FireTimes times = new FireTimes(new CronTrigger("* * * * * *"));
		for (int second = 0; second < 6; second++) {
			Instant previous = Instant.parse("2026-01-01T00:00:00Z").plusSeconds(second);
			assertThat(times.nextExecution(new SimpleTriggerContext(previous, previous, previous)))
				.isEqualTo(previous.plusSeconds(1));
		}
	}

	/** In Berlin, 2:30 exists twice on 25 October 2026, and not at all on 29 March. */
	@ParameterizedTest
	@CsvSource({ "Europe/Berlin, 0 30 2 * * *, 2026-10-24T12:00:00Z, 2026-10-25T00:30:00Z, 2026-10-26T01:30:00Z",
			"Europe/Berlin, 0 30 2 * * *, 2026-10-25T01:10:00Z, 2026-10-26T01:30:00Z, 2026-10-27T01:30:00Z",
			"Europe/Berlin, 0 0 * * * *, 2026-10-25T00:00:00Z, 2026-10-25T01:00:00Z, 2026-10-25T02:00:00Z",
			"Europe/Berlin, 0 30 2 * * *, 2026-03-28T12:00:00Z, 2026-03-30T00:30:00Z, 2026-03-31T00:30:00Z",
			"Europe/Berlin, 0 0 3 * * *, 2026-03-28T12:00:00Z, 2026-03-29T01:00:00Z, 2026-03-30T01:00:00Z",
			"Europe/Berlin, 0 0 2 * * SUN, 2026-03-28T12:00:00Z, 2026-04-05T00:00:00Z, 2026-04-12T00:00:00Z",
			"America/Havana, 0 */30 */2 * * *, 2026-11-01T04:10:00Z, 2026-11-01T04:30:00Z, 2026-11-01T05:00:00Z",
			"Australia/Lord_Howe, 0 0 1 * * *, 2026-04-04T12:00:00Z, 2026-04-04T14:00:00Z, 2026-04-05T14:30:00Z" })
	void afterFollowsLocalTimeAcrossDaylightSavingTransitions(ZoneId zone, String cron, Instant start, Instant first,
			Instant second) {
		FireTimes times = new FireTimes(new CronTrigger(cron, zone));
		assertThat(times.after(start)).isEqualTo(first);
		assertThat(times.after(first)).isEqualTo(second);
	}

	/** In Berlin, it is 2:00 at 0:00 and at 1:00 UTC on 25 October 2026, a Sunday. */
	@ParameterizedTest
	@CsvSource(delimiter = '|', textBlock = """
			0 0 * * * *                      | true
			0 0 0-23 * * *                   | true
			0 0 */1 * * *                    | true
			0 0 0/1 * * SUN                  | true
			0 0 0,1,2,3,4,5-12,23,13-22 * 10 * | true
			@hourly                          | true
			*/2 * 0-22 * * *                 | true
			0 0,59 2 * * *                   | true
			0 */15 0-5 * * SUN               | true
			0 0 0-22 * * *                   | false
			0 0 1/1 * * *                    | false
			0 0 */2 * * *                    | false
			0 0 2 * * *                      | false
			""")
	void afterWhenLocalTimeOccursTwiceFiresTwiceOnlyIfFrequent(String cron, boolean firesTwice) {
		Instant secondOccurrence = Instant.parse("2026-10-25T01:00:00Z");
		FireTimes times = new FireTimes(new CronTrigger(cron, ZoneId.of("Europe/Berlin")));
		assertThat(secondOccurrence.equals(times.after(secondOccurrence.minusSeconds(1)))).isEqualTo(firesTwice);
	}

	/**
	 * If the offset changes at midnight or by half an hour, Spring skips some fire times
	 * and duplicates others.
	 */
	@ParameterizedTest
	@ValueSource(strings = { "*", "*/2", "1,3", "2", "0", "23,1", "8-18" })
	void afterIncludesAllFireTimesOfSpringInEveryZone(String hours) {
		Random random = new Random(1);
		for (ZoneId zone : ZoneId.getAvailableZoneIds().stream().map(ZoneId::of).toList()) {
			ZoneOffsetTransition change = zone.getRules().previousTransition(Instant.parse("2027-01-01T00:00:00Z"));
			if (change != null) {
				CronExpression cron = CronExpression.parse("0 %s/20 %s * * *".formatted(random.nextInt(60), hours));
				Instant start = change.getInstant().minus(Duration.ofDays(2));
				List<Instant> times = times(start, new FireTimes(new CronTrigger(cron.toString(), zone))::after);
				List<Instant> spring = times(start, (time) -> cron.next(time.atZone(zone)).toInstant());
				Function<Instant, LocalDateTime> clock = (time) -> LocalDateTime.ofInstant(time, zone);
				assertThat(times).as("%s %s", cron, zone)
					.extracting(clock)
					.containsAll(spring.stream().map(clock).toList())
					.allMatch((time) -> time.equals(cron.next(time.minusSeconds(1))));
			}
		}
	}

	/** On Lord Howe Island, Spring may return an earlier time. */
	private static List<Instant> times(Instant start, UnaryOperator<Instant> next) {
		return Stream.iterate(start, (time) -> {
			Instant after = next.apply(time);
			return after.isAfter(time) ? after : next.apply(time.plus(Duration.ofMinutes(30)));
		}).skip(1).takeWhile(start.plus(Duration.ofDays(3))::isAfter).toList();
	}

	@ParameterizedTest
	@CsvSource({ "* * * * * *, 2026-11-01T12:00:00Z", "'0 0 1,2,3 * * *', 2026-11-01T03:00:00Z",
			"0 0 0 1 1 *, 2026-01-01T00:00:00Z", "0 0 0 29 2 *, 2024-02-29T00:00:00Z", "0 0 0 31 2 *, " })
	void lastOrNextFindsLatestFireTimeAcrossDecades(String cron, @Nullable Instant last) {
		FireTimes times = new FireTimes(new CronTrigger(cron, ZoneOffset.UTC));
		assertThat(times.lastOrNext(Instant.EPOCH, Instant.parse("2026-11-01T12:00:00Z"))).isEqualTo(last);
	}

	/** A custom trigger may be stateful. */
	@Test
	void customTriggerIsOnlyCalledByScheduler() {
		Trigger trigger = mock();
		TriggerContext context = new SimpleTriggerContext();
		FireTimes times = new FireTimes(trigger);
		Instant noon = Instant.parse("2026-01-01T12:00:00Z");
		for (int i = 0; i < 20; i++) {
			given(trigger.nextExecution(context)).willReturn(noon.plusSeconds(i * 10L));
			times.nextExecution(context);
		}
		assertThat(times.after(noon)).as("due by a clock that is behind").isEqualTo(noon.plusSeconds(10));
		assertThat(times.lastOrNext(noon, noon.plusSeconds(185))).isEqualTo(noon.plusSeconds(180));
		assertThat(times.lastOrNext(noon.plusSeconds(180), noon.plusSeconds(185))).isEqualTo(noon.plusSeconds(190));
		assertThat(times.after(noon.plusSeconds(190))).isNull();
		verify(trigger, Mockito.times(20)).nextExecution(context);
	}

	/** The name of a lambda ends with a number that differs from process to process. */
	@Test
	void toStringIsIdenticalOnAllInstances() {
		assertThat(new FireTimes((context) -> null)).hasToString(FireTimesTests.class.getName());
		assertThat(new FireTimes(new CronTrigger("@daily", ZoneId.of("Asia/Tokyo"))))
			.hasToString("cron 0 0 0 * * * Asia/Tokyo");
	}

}
