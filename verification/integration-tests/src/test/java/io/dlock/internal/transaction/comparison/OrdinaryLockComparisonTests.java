package io.dlock.internal.transaction.comparison;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

import io.dlock.testing.DatabaseServer;
import io.dlock.testing.RedisServer;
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

	private static final int PROGRAMS = Integer.getInteger("programs", 300);

	private static final long FIRST_SEED = Long.getLong("seed", 0);

	private static final int MAX_FAULTS = Integer.getInteger("faults", 1);

	private static DatabaseServer server;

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
		assumeTrue(api.matches(System.getProperty("api", ".*")), "Another API is selected");
		Environment environment = new Environment(this.database, store, api);
		List<String> faults = new ArrayList<>();
		try (RedisServer redis = RedisServer.start();
				Comparison comparison = new Comparison(environment, properties(environment, redis))) {
			long first = FIRST_SEED + (long) row * PROGRAMS;
			for (long seed = first; seed < first + PROGRAMS / divisor && faults.size() < MAX_FAULTS; seed++) {
				String fault = comparison.findFault(ProgramGenerator.generate(seed, environment));
				if (fault != null) {
					faults.add("%nSeed %s in %s: %s".formatted(seed, environment, fault));
				}
			}
			System.out.println(environment + ": " + comparison.counts);
			assertThat(faults).isEmpty();
			assertThat(comparison.counts.get("equal on 2")).isGreaterThanOrEqualTo(PROGRAMS / divisor / 4);
		}
	}

	private static List<String> properties(Environment environment, RedisServer redis) {
		List<String> properties = new ArrayList<>(List.of("first.url=" + server.url(),
				"second.url=" + server.url().replaceFirst("/(postgres|test)\\b(?!ql)", "/other"),
				"first.jpa=" + environment.api().equals("JPA"), "dlock.store=" + environment.store()));
		if (environment.store().equals("redis")) {
			properties.addAll(List.of("dlock.host=" + redis.host(), "dlock.port=" + redis.port()));
		}
		return properties;
	}

}
