package io.dlock.internal.job.history;

import java.io.IOException;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Set;

import io.dlock.Lease;
import io.dlock.LockLostException;
import io.dlock.internal.fence.JdbcFence;
import io.dlock.internal.job.definition.JobDefinition;
import io.dlock.internal.job.history.ExecutionRecord.State;
import io.dlock.internal.store.AcquireResult;
import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.JdbcStores;
import io.dlock.internal.store.LockStore.AcquireRequest;
import io.dlock.internal.store.LockStore.LockStatus;
import io.dlock.internal.store.LockStore.Metadata;
import io.dlock.internal.store.LockStore.ReleaseRequest;
import io.dlock.internal.store.SerializedLock;
import io.dlock.internal.store.StoreClient;
import io.dlock.internal.store.StoredLock;
import io.dlock.internal.store.jdbc.JdbcLockStore;
import io.dlock.internal.store.redis.RedisLockStore;
import io.dlock.internal.store.redis.RedisStoreSettings;
import io.dlock.testing.RedisDocumentation;
import io.dlock.testing.RedisServer;
import io.dlock.testing.TestConnectionFactories;
import org.h2.jdbcx.JdbcDataSource;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.jdbc.core.JdbcTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;

/**
 * Tests that instances of adjacent versions can run side by side. The constants are the
 * data formats, tables and Redis permissions of 0.1.0. <strong>Do not change
 * them.</strong> Add constants for later versions instead.
 */
class AdjacentVersionTests {

	private static final Instant NIGHT = Instant.parse("2026-12-22T02:00:00Z");

	private static final long TOKEN = 1797904800012000L;

	private static final String HISTORY = """
			1797904800000 1797904800012 - RUNNING 1 0 app:web-2\s
			1797818400000 1797818400011 60000 SUCCEEDED 1 0 app:web-1 Started by ann
			1797732000000 1797732000009 5 FAILED 2 3 app:web-1 java.io.IOException: full""";

	/** A later version may add lines, metadata entries and states. */
	private static final String LATER_HISTORY = """
			progress 1797904800000 80 %
			""" + HISTORY + """

			1797645600000 1797645600010 7 POSTPONED 1 0 app:web-1 until tomorrow
			{}""";

	/** The tables that administrators have created for 0.1.0. */
	private static final List<String> TABLES = List.of("""
			CREATE TABLE dlock_locks (id VARCHAR(64) PRIMARY KEY, name VARCHAR NOT NULL, holder VARCHAR, token BIGINT,
			acquired_at TIMESTAMP WITH TIME ZONE, expires_at TIMESTAMP WITH TIME ZONE,
			revoked BOOLEAN DEFAULT FALSE NOT NULL, wait_queue VARCHAR, job_state VARCHAR,
			delete_after TIMESTAMP WITH TIME ZONE, version BIGINT NOT NULL)""",
			"CREATE TABLE dlock_fence (id VARCHAR(64) PRIMARY KEY, token BIGINT NOT NULL, version BIGINT NOT NULL)");

	/** The ids of the locks "report" and "new" in both tables. */
	private static final String REPORT_ID = "845e91831319e89c4d656bdb80c278ac09a7230d61e5dfd2e1b1fbb436ac8917";

	private static final String NEW_ID = "11507a0e2f5e69d5dfa40a62a1bd7b6ee57e6bcd85c67c9b8431b36fff21c437";

	/** The Redis ACL that administrators have granted to 0.1.0. */
	private static final Set<String> PERMISSIONS = Set.of("+eval", "+evalsha", "+time", "+exists", "+del", "+pexpire",
			"+pttl", "+get", "+set", "+zadd", "+zrem", "+zrange", "+zrank", "+zcard", "+hset", "+hget", "+hdel",
			"+hgetall", "+scan", "+subscribe", "+publish", "+pexpireat", "+zcount", "+zscore", "+zremrangebyscore",
			"+wait");

	private static final String PAUSE = "1797904900000 paused by user 'ann'";

	private static final GrantId HOLDER = new GrantId("report", "app:web-2", 7);

	/** Returns a row of the lock table. */
	private static SerializedLock row(String history, String added) {
		return new SerializedLock("app:web-2:7", TOKEN, Instant.parse("2026-12-22T02:00:10.012Z"), false,
				"app:web-1:3 since 2026-12-22T02:00:00.500000Z until 2026-12-22T02:00:30.500000Z" + added,
				"report paused\n " + PAUSE + "\nreport runs\n " + TOKEN + " " + history.replace("\n", "\n ")
						+ "\nreport since cron 0 0 2 * * * UTC\n 1797700000000 ",
				Instant.parse("2029-09-17T02:00:00.012Z"));
	}

	@Test
	void membersAndSharedWaitersKeepTheirFormat() {
		Instant now = Instant.parse("2026-12-22T02:00:01Z");
		String lines = """
				app:web-2:7 holds until 2026-12-22T02:00:10.000000Z
				app:web-2:8 granted until 2026-12-22T02:00:09.000000Z
				app:web-1:3 since 2026-12-22T02:00:00.500000Z until 2026-12-22T02:00:30.500000Z limit 2""";
		SerializedLock row = new SerializedLock("shared:" + TOKEN, TOKEN, now.plusSeconds(9), false, lines, "", null);
		StoredLock lock = new StoredLock("report", row);
		assertThat(lock.describe(now).members()).containsExactly(HOLDER, new GrantId("report", "app:web-2", 8));
		assertThat(lock.snapshot()).isEqualTo(row);
	}

	@Test
	void rowFormatIsUnchanged() {
		StoredLock lock = new StoredLock("report", row(HISTORY, ""));
		assertThat(lock.snapshot()).isEqualTo(row(HISTORY, ""));
		assertRead(lock.describe(NIGHT.plusSeconds(1)), 3);
	}

	@Test
	void rowAdditionsOfLaterVersionAreIgnored() {
		StoredLock lock = new StoredLock("report", row(LATER_HISTORY, " urgent"));
		assertRead(lock.describe(NIGHT.plusSeconds(1)), 4);
		lock.release(new ReleaseRequest(HOLDER, Duration.ZERO, null), NIGHT.plusSeconds(2));
		assertThat(lock.describe(NIGHT.plusSeconds(2)).holder()).matches((next) -> next.instanceId().endsWith("web-1"));
	}

	@Test
	void historyFormatIsUnchanged() {
		assertThat(JobHistory.parse(TOKEN + " " + HISTORY).format()).isEqualTo(HISTORY);
	}

	/** An instance that does not know a state without a duration takes it for running. */
	@Test
	void lostExecutionIsStoredAsCancellingWithoutDuration() {
		String line = "1797904800000 1797904800012 - CANCELLING 1 0 app:web-2 The store lost its record";
		JobHistory history = JobHistory.parse(TOKEN + " " + line);
		assertThat(history.executions()).singleElement().returns(State.LOST, ExecutionRecord::state);
		assertThat(history.format()).isEqualTo(line);
	}

	/** An instance that does not know this entry ignores it. */
	@Test
	void coverageFormatIsUnchanged() {
		String value = "5e1f\ncron 0 0 2 * * *\ncron 0 0 9 * * * UTC";
		JobDefinition job = mock();
		given(job.id()).willReturn("report");
		Instant since = Instant.ofEpochMilli(1797700000000L);
		HistoryCoverage coverage = new HistoryCoverage(since, "5e1f",
				List.of("cron 0 0 2 * * *", "cron 0 0 9 * * * UTC"));
		assertThat(JobMetadata.coverage(job, coverage)).extracting(Metadata::name, Metadata::token, Metadata::value)
			.containsExactly("report coverage", 1797700000000L, value);
		assertThat(HistoryCoverage.parse("1797700000000 " + value)).isEqualTo(coverage);
		assertThat(HistoryCoverage.parse("0 ")).isEqualTo(new HistoryCoverage(Instant.EPOCH, "", List.of()));
	}

	/** Changing the ids or columns would break mutual exclusion between versions. */
	@Test
	void existingTablesAreUsable() throws SQLException {
		JdbcDataSource database = new JdbcDataSource();
		database.setURL("jdbc:h2:mem:neighbours;DB_CLOSE_DELAY=-1");
		JdbcTemplate sql = new JdbcTemplate(database);
		TABLES.forEach(sql::execute);
		sql.update("INSERT INTO dlock_locks (id, version, name, holder, expires_at, token, delete_after)"
				+ " VALUES (?, 1, 'report', 'app:web-2:7', '2999-12-22T02:00:10.012000Z', ?, '2999-12-23T02:00:10.012000Z')",
				REPORT_ID, TOKEN);
		sql.update("INSERT INTO dlock_fence (id, token, version) VALUES (?, ?, 5)", REPORT_ID, TOKEN);

		JdbcLockStore store = new JdbcLockStore(JdbcStores.settings(database, Duration.ofSeconds(5)));
		try (StoreClient next = StoreClient.start("app:web-1", store);
				Connection connection = database.getConnection()) {
			assertThat(next.tryAcquire("report", 1, Duration.ofMinutes(1)))
				.isEqualTo(new AcquireResult.Held("app:web-2"));
			next.acquire("new", 2, Duration.ofMinutes(1));
			assertThat(sql.queryForObject("SELECT holder FROM dlock_locks WHERE id = ?", String.class, NEW_ID))
				.isEqualTo("app:web-1:2");

			JdbcFence fence = new JdbcFence("dlock_fence");
			assertThatExceptionOfType(LockLostException.class)
				.isThrownBy(() -> fence.readBaseline(connection, lease("report", TOKEN - 1)));
			Lease later = lease("report", TOKEN + 1);
			fence.readBaseline(connection, later);
			fence.check(connection, later);
			assertThat(sql.queryForMap("SELECT * FROM dlock_fence")).containsEntry("ID", REPORT_ID)
				.containsEntry("TOKEN", TOKEN + 1)
				.containsEntry("VERSION", 6L);
		}
		finally {
			sql.execute("SHUTDOWN");
		}
	}

	@Test
	void redisRequiresNoNewPermission() throws IOException {
		assertThat(RedisDocumentation.user("<!-- conf: rights -->")).filteredOn((rule) -> rule.startsWith("+"))
			.isSubsetOf(PERMISSIONS);
	}

	@ParameterizedTest
	@ValueSource(strings = { "", " urgent" })
	void redisFormatIsUnchanged(String added) {
		try (RedisServer redis = RedisServer.start()) {
			LettuceConnectionFactory factory = TestConnectionFactories.to(redis);
			String later = Long.toString(Instant.now().plusSeconds(60).toEpochMilli());
			redis.cli("SET", "dlock:{report}", "app:web-2:7 " + TOKEN, "PX", "60000");
			redis.cli("SET", "dlock:{report}:fence", Long.toString(TOKEN + 63), "PX", "60000");
			redis.cli("ZADD", "dlock:{report}:queue", "1797904800500000", "app:web-1:3");
			redis.cli("HSET", "dlock:{report}:waiting", "app:web-1:3", later + " 0" + added);
			redis.cli("HSET", "dlock:{report}:job", "report runs",
					TOKEN + " " + (added.isEmpty() ? HISTORY : LATER_HISTORY), "report since cron 0 0 2 * * * UTC",
					"1797700000000 ", "report paused", PAUSE);
			try (StoreClient reader = StoreClient.start("app:web-2", new RedisLockStore(factory,
					RedisStoreSettings.builder().subscriptionTestInterval(Duration.ofHours(1)).build()))) {
				assertRead(reader.describe("report"), added.isEmpty() ? 3 : 4);
				reader.release("report", 7);
				assertThat(reader.holder("report"))
					.hasValueSatisfying((next) -> assertThat(GrantId.of(next)).hasToString("app:web-1:3"));

				reader.tryAcquireWithMetadata("new", 8, 0, "text");
				reader.queue("new", 9, Duration.ofMinutes(1));
				assertThat(withoutTimes(redis.cli("GET", "dlock:{new}"))).isEqualTo("app:web-2:8 <time>");
				assertThat(withoutTimes(redis.cli("GET", "dlock:{new}:fence"))).isEqualTo("<time>");
				assertThat(redis.cli("ZRANGE", "dlock:{new}:queue", "0", "-1")).isEqualTo("app:web-2:9");
				assertThat(redis.cli("HGETALL", "dlock:{new}:waiting"))
					.matches("app:web-2:9\n\\d{13} 1 0 \\p{XDigit}{32}");
				assertThat(withoutTimes(redis.cli("HGETALL", "dlock:{new}:job"))).isEqualTo("state\n<time> text");
			}
			finally {
				factory.destroy();
			}
		}
	}

	/** The metadata has been edited manually. */
	@Test
	void metadataWithoutTokenIsIgnoredAndReplaced() {
		StoredLock lock = new StoredLock("report",
				new SerializedLock(null, 0, null, false, "", "report runs\n {}", null));
		assertThat(JobHistory.parse(lock.describe(NIGHT).metadata().get("report runs"))).isEqualTo(JobHistory.EMPTY);
		Metadata metadata = new Metadata("report runs", 0, HISTORY, Duration.ofDays(1));
		assertThat(lock.acquire(new AcquireRequest(HOLDER, Duration.ofSeconds(10), 0, null, metadata), NIGHT))
			.isInstanceOf(AcquireResult.Granted.class);
		assertThat(JobHistory.parse(lock.describe(NIGHT).metadata().get("report runs")).executions()).hasSize(3);
	}

	private static Lease lease(String key, long token) {
		Lease lease = mock();
		given(lease.key()).willReturn(key);
		given(lease.fencingToken()).willReturn(token);
		return lease;
	}

	private static String withoutTimes(String text) {
		return text.replaceAll("\\d{13,}", "<time>");
	}

	/** Also verifies that an unknown state is mapped to one that is never retried. */
	private static void assertRead(LockStatus lock, int executions) {
		assertThat(Objects.requireNonNull(lock.holder()).fencingToken()).isEqualTo(TOKEN);
		assertThat(GrantId.of(lock.holder())).hasToString("app:web-2:7");
		assertThat(lock.waiters()).containsExactly("app:web-1");
		assertThat(lock.metadata()).containsEntry("report since cron 0 0 2 * * * UTC", "1797700000000 ");
		JobPause pause = new JobPause(true, Instant.ofEpochMilli(1797904900000L), "user 'ann'");
		assertThat(JobPause.parse(lock.metadata().get("report paused"))).isEqualTo(pause);
		assertThat("1797904900000 " + pause.format()).isEqualTo(PAUSE);
		JobHistory history = JobHistory.parse(lock.metadata().get("report runs"));
		assertThat(history.writerToken()).isEqualTo(TOKEN);
		assertThat(history.executions()).hasSize(executions)
			.startsWith(new ExecutionRecord(NIGHT, NIGHT.plusMillis(12), null, "app:web-2", State.RUNNING, 1, 0, ""),
					new ExecutionRecord(NIGHT.minus(Duration.ofDays(1)), Instant.ofEpochMilli(1797818400011L),
							Duration.ofMinutes(1), "app:web-1", State.SUCCEEDED, 1, 0, "Started by ann"),
					new ExecutionRecord(NIGHT.minus(Duration.ofDays(2)), Instant.ofEpochMilli(1797732000009L),
							Duration.ofMillis(5), "app:web-1", State.FAILED, 2, 3, "java.io.IOException: full"));
		assertThat(history.executions().stream().skip(3)).allMatch((execution) -> execution.state() == State.CANCELLED);
		assertThat(Objects.requireNonNull(JobCancellation.createMetadata(lock, "ann")).value()).contains("CANCELLING")
			.doesNotContain("RUNNING");
	}

}
