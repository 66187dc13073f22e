package io.dlock.internal.transaction.comparison;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

import io.dlock.testing.DatabaseServer;
import io.dlock.testing.RedisServer;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.AfterParameterizedClassInvocation;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

/**
 * Runs generated programs with dlock and with an ordinary lock. {@code -Dprograms} sets
 * their number, {@code -Dseed} the first seed, and {@code -Dfaults} after how many faults
 * a test stops. {@code -Dapi} selects one API, and {@code -Dstall} the seconds after
 * which a program has stalled.
 */
@Tag("slow")
@ParameterizedClass(name = "{0}")
@ValueSource(strings = { "postgres", "mysql" })
class OrdinaryLockComparisonTests {

	private static final int PROGRAMS = Integer.getInteger("programs", 200);

	private static final long FIRST_SEED = Long.getLong("seed", 0);

	private static final int MAX_FAULTS = Integer.getInteger("faults", 1);

	private static DatabaseServer server;

	@AutoClose
	private final RedisServer redis = RedisServer.start();

	@Parameter
	String database;

	@BeforeParameterizedClassInvocation
	static void startServer(String database) {
		server = DatabaseServer.start(database);
		assumeTrue(!server.url().startsWith("jdbc:h2"), DatabaseServer.NO_POSTGRES);
		server.execute("CREATE DATABASE other");
	}

	@AfterParameterizedClassInvocation
	static void stopServer() {
		if (server != null) {
			server.close();
			server = null;
		}
	}

	/**
	 * Each row has its own seeds, because most faults do not depend on the store. The
	 * fastest row runs all programs, and the others a fraction.
	 */
	@ParameterizedTest(name = "{0}, {1}")
	@CsvSource({ "redis, JDBC, 0, 1", "jdbc, JDBC, 1, 5", "redis, JPA, 2, 5", "jdbc, JPA, 3, 8", "redis, R2DBC, 4, 5" })
	@Timeout(value = 1, unit = TimeUnit.HOURS)
	void dlockIsNeverWorseThanOrdinaryLock(String store, String api, int row, int divisor) throws InterruptedException {
		compare(store, api, List.of("", ""), row, divisor);
	}

	/** The traces then also have each connection and statement, except the probes. */
	@ParameterizedTest(name = "{0}, {1}, {2} and {3}")
	@CsvSource({ "redis, JDBC, OpenTelemetry, bare, 5", "jdbc, JDBC, P6Spy, Spring, 6",
			"jdbc, JPA, datasource-proxy, OpenTelemetry, 7" })
	@Timeout(value = 1, unit = TimeUnit.HOURS)
	void lazyRouterIsUsedAsWithOrdinaryLock(String store, String api, String first, String second, int row)
			throws InterruptedException {
		compare(store, api, List.of(first, second), row, 12);
	}

	private void compare(String store, String api, List<String> routers, int row, int divisor)
			throws InterruptedException {
		assumeTrue(api.matches(System.getProperty("api", ".*")), "Another API is selected");
		Environment environment = new Environment(this.database, store, api, routers,
				store.equals("redis") ? this.redis::deleteLock : OrdinaryLockComparisonTests::expireRow);
		List<String> faults = new ArrayList<>();
		try (Comparison comparison = new Comparison(environment, properties(environment))) {
			long first = FIRST_SEED + (long) row * PROGRAMS;
			for (long seed = first; seed < first + PROGRAMS / divisor && faults.size() < MAX_FAULTS; seed++) {
				String fault = comparison.findFault(ProgramGenerator.generate(seed, environment));
				if (fault != null) {
					faults.add("%nSeed %s in %s: %s".formatted(seed, environment, fault));
				}
			}
			System.out.println(environment + ": " + comparison.counts);
			assertThat(faults).isEmpty();
			// The subject of a router's row is the trace of each thread, rather than
			// their contention.
			String subject = routers.getFirst().isEmpty() ? "equal on 2" : "equal on 1";
			assertThat(comparison.counts.get(subject)).isGreaterThanOrEqualTo(PROGRAMS / divisor / 4);
		}
	}

	private static void expireRow(String key) {
		server.execute(
				"UPDATE dlock_locks SET expires_at = '2000-01-01 00:00:00', version = version + 1 WHERE name = '%s'"
					.formatted(key));
	}

	private List<String> properties(Environment environment) {
		List<String> properties = new ArrayList<>(List.of("first.url=" + server.url(),
				"second.url=" + server.url().replaceFirst("/(postgres|test)\\b(?!ql)", "/other"),
				"first.router=" + environment.routers().getFirst(), "second.router=" + environment.routers().getLast(),
				"first.jpa=" + environment.api().equals("JPA"), "dlock.store=" + environment.store()));
		if (environment.store().equals("redis")) {
			properties.addAll(List.of("dlock.host=" + this.redis.host(), "dlock.port=" + this.redis.port()));
		}
		else {
			properties.add("dlock.jdbc.data-source=firstPool");
		}
		return properties;
	}

}
