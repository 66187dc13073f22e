package io.dlock.starter;

import java.io.File;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Compares the beans of applications with and without the starter, which must not add,
 * remove or replace any application beans, or create them earlier.
 */
@Tag("starters")
@Tag("slow")
class ApplicationBeansTests {

	private static final String REDIS = "spring-boot-(starter-)?data-redis";

	/** Starter jars, which are omitted from a packaged application. */
	private static final String STARTERS = "/spring-boot-starter";

	private static final String JPA = "data-jpa|boot-jpa|hibernate|jakarta.persistence|spring-orm";

	private static final String JDBC = "data-jdbc|data-relational|boot-jdbc|spring-jdbc|HikariCP|h2-";

	private static final String CLIENT = "lettuce|netty|reactor|redis-authx|spring-data-(redis|keyvalue)";

	private static final String DLOCK = "(lock-autoconfigure|modules/[a-z]+)/target/|lock-starter/target/classes|/dlock-[^/]*\\.jar";

	/**
	 * The beans of dlock, and those that Spring Boot defines for Lettuce and its
	 * dependencies. The latter have no effect unless they are used.
	 */
	private static final String EXPECTED_BEANS = "(?i)(dlock|io\\.dlock\\.autoconfigure\\.).*|.*(netty|reactor|reactiveHealth|lettuce"
			+ "|micrometerOptions|cacheMetricsRegistrar|redisCacheMeter|redisConnectionDetails|redisProperties"
			+ "|redis(Reactive)?AutoConfiguration).*";

	/**
	 * The columns are a description, the libraries that the application lacks, the
	 * libraries that it only has through the starter, and a command-line argument.
	 */
	@ParameterizedTest(name = "{0}")
	@CsvSource({ "JDBC repositories, " + REDIS + "|" + JPA + "," + CLIENT + ", --dlock.host=localhost",
			"JPA repositories and packaged, " + REDIS + "|data-jdbc|data-relational|" + STARTERS + "," + CLIENT
					+ ", --dlock.host=localhost",
			"no database, " + REDIS + "|" + JPA + "|" + JDBC + "," + CLIENT + ", --dlock.host=localhost",
			"Spring Data Redis, " + JPA + ", nothing, ''",
			"Redis configured by property, starter-data-redis|" + JPA + ", nothing, --spring.data.redis.host=localhost",
			"Spring Data Redis and packaged, " + JPA + "|" + STARTERS + ", nothing, ''" })
	void starterAddsOnlyExpectedBeans(String description, String excluded, String addedByStarter, String argument)
			throws Exception {
		FutureTask<Map<String, String>> withoutStarter = new FutureTask<>(
				() -> beans(excluded + "|" + addedByStarter + "|" + DLOCK, argument));
		new Thread(withoutStarter).start();
		Map<String, String> after = beans(excluded, argument);
		Map<String, String> before = withoutStarter.get();
		assertThat(after.keySet()).contains("dlockRegistry");
		Stream.of(before, after).forEach((beans) -> beans.keySet().removeIf((name) -> name.matches(EXPECTED_BEANS)));
		assertThat(after.entrySet()).containsExactlyInAnyOrderElementsOf(before.entrySet());
		assertThat(before.containsKey("customerRepository")).isEqualTo(!description.equals("no database"));
		assertThat(before.containsKey("redisTemplate")).isEqualTo(description.contains("Redis"));
		assertThat(before.get("post-processors")).contains("AutoProxyCreator");
	}

	/** Runs the application without the classpath entries that match a pattern. */
	@SuppressWarnings("unchecked")
	private static Map<String, String> beans(String excluded, String argument) throws Exception {
		List<URL> libraries = new ArrayList<>();
		for (String library : System.getProperty("java.class.path").split(File.pathSeparator, -1)) {
			if (!library.matches(".*(" + excluded + ").*")) {
				libraries.add(Path.of(library).toUri().toURL());
			}
		}
		ClassLoader original = Thread.currentThread().getContextClassLoader();
		try (URLClassLoader application = new URLClassLoader(libraries.toArray(URL[]::new),
				ClassLoader.getPlatformClassLoader())) {
			Thread.currentThread().setContextClassLoader(application);
			return (Map<String, String>) application.loadClass(ShopApplication.class.getName())
				.getMethod("describeBeans", String.class)
				.invoke(null, argument);
		}
		finally {
			Thread.currentThread().setContextClassLoader(original);
		}
	}

}
