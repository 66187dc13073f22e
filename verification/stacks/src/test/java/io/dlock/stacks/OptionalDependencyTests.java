package io.dlock.stacks;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;

import io.dlock.stacks.adapter.JdbcClientAccounts;
import io.dlock.stacks.adapter.PlainJdbcAccounts;
import io.dlock.stacks.adapter.SpringJdbcConfiguration;
import io.dlock.stacks.scenario.Database;
import io.dlock.stacks.scenario.Outcome;
import io.dlock.stacks.scenario.Scenario;
import io.dlock.testing.ProjectFiles;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Commits under a lock on class paths that lack dlock's optional dependencies. Unlike a
 * filtering class loader, a missing jar also exposes a class that cannot be linked.
 */
@ExtendWith(StackLauncher.Resolver.class)
class OptionalDependencyTests {

	private static final Pattern PROVIDED = Pattern
		.compile("<artifactId>([^<]+)</artifactId>\\s*(?:<version>.*\\s*)?(?:<scope>provided|<optional>true)");

	private static final List<Stack> STACKS = List.of(

			new Stack("Only the Redis starter").beans(PlainJdbcAccounts.class).only(Database.POSTGRESQL),

			new Stack("Only the JDBC starter").locksInDatabase().beans(JdbcClientAccounts.class).only(Database.MYSQL),

			new Stack("Spring ORM and the JPA API")
				.libraries("spring-boot-starter-jdbc", "spring-orm", "jakarta.persistence-api", "tomcat-jdbc")
				.without("HikariCP")
				.beans(JdbcClientAccounts.class)
				.only(Database.POSTGRESQL),

			new Stack("Spring ORM, MyBatis and Micrometer").libraries("spring-orm", "mybatis", "micrometer-core")
				.beans(JdbcClientAccounts.class, SpringJdbcConfiguration.class)
				.only(Database.MYSQL),

			new Stack("Hibernate and Spring Security without Spring JDBC")
				.libraries("hibernate-core", "spring-security-web")
				.beans(PlainJdbcAccounts.class)
				.only(Database.MYSQL),

			new Stack("The JDBC starter, Hibernate, jOOQ and Commons DBCP2").locksInDatabase()
				.libraries("hibernate-core", "jooq", "commons-dbcp2", "spring-boot-actuator-autoconfigure")
				.without("checker-qual")
				.properties("spring.datasource.type=org.apache.commons.dbcp2.BasicDataSource")
				.beans(JdbcClientAccounts.class)
				.only(Database.POSTGRESQL),

			new Stack("The JDBC starter, Reactor, Actuator and ShedLock").locksInDatabase()
				.libraries("reactor-core", "spring-boot-starter-actuator", "shedlock-core", "spring-data-redis")
				.properties("management.endpoints.jmx.exposure.include=*", "spring.jmx.enabled=true")
				.beans(JdbcClientAccounts.class)
				.only(Database.POSTGRESQL)

	);

	static List<Stack> stacks() {
		return StackLauncher.select(STACKS);
	}

	@BeforeAll
	static void submitStacks(StackLauncher launcher) {
		stacks().forEach((stack) -> launcher.submit(stack, List.of(Scenario.ONE_THREAD), false));
	}

	@ParameterizedTest(allowZeroInvocations = true)
	@MethodSource("stacks")
	@Timeout(value = 15, unit = TimeUnit.MINUTES)
	void applicationCommitsUnderLock(Stack stack, StackLauncher launcher) throws Exception {
		Outcome outcome = launcher.report(stack, stack.databases().getFirst()).locked(Scenario.ONE_THREAD);
		assertThat(outcome.failures()).singleElement()
			.asString()
			.startsWith(UnsupportedOperationException.class.getName());
		assertThat(outcome.stored()).isEqualTo(outcome.expected());
	}

	@Test
	void everyOptionalDependencyIsAbsentFromSomeStack() throws IOException {
		ClassPath redisStarter = new ClassPath(List.of(Stack.REDIS_STARTER), List.of());
		ClassPath jdbcStarter = new ClassPath(List.of(Stack.JDBC_STARTER), List.of());
		Set<String> optional = providedDependencies();
		optional.removeIf((artifact) -> redisStarter.contains(artifact) && jdbcStarter.contains(artifact));
		assertThat(optional).contains("hibernate-core", "spring-jdbc", "lettuce-core")
			.allMatch((artifact) -> STACKS.stream().anyMatch((stack) -> !stack.classPath().contains(artifact)));
	}

	@ParameterizedTest(name = "{0} without {1}")
	@CsvSource(delimiter = '|', textBlock = """
			spring-tx                          | spring-jdbc
			spring-jdbc                        | spring-boot-jdbc
			spring-boot-jdbc                   | HikariCP
			dlock-jdbc                         | postgresql
			spring-orm jakarta.persistence-api | hibernate-core
			spring-orm                         | jakarta.persistence-api
			hibernate-core spring-jdbc         | spring-orm
			hibernate-core                     | spring-jdbc
			mybatis                            | mybatis-spring
			reactor-core                       | r2dbc-spi
			reactor-core                       | lettuce-core
			reactive-streams r2dbc-spi         | reactor-core
			r2dbc-spi                          | spring-r2dbc
			spring-data-redis                  | lettuce-core
			micrometer-core                    | spring-boot-actuator
			spring-boot-actuator               | micrometer-core
			spring-boot-actuator               | spring-boot-health
			spring-boot-actuator               | spring-web
			spring-web spring-security-web     | jakarta.servlet-api
			shedlock-core                      | shedlock-spring
			""")
	void partialCombinationIsCovered(String present, String absent) {
		assertThat(STACKS).anyMatch((stack) -> !stack.classPath().contains(absent)
				&& Stream.of(present.split(" ")).allMatch(stack.classPath()::contains));
	}

	/** Returns the dependencies that the published modules expect from an application. */
	private static Set<String> providedDependencies() throws IOException {
		Set<String> artifacts = new TreeSet<>();
		try (Stream<Path> modules = Files.list(ProjectFiles.resolve("modules"))) {
			for (Path module : Stream.concat(modules, Stream.of(ProjectFiles.resolve("lock-autoconfigure"))).toList()) {
				PROVIDED.matcher(Files.readString(module.resolve("pom.xml")))
					.results()
					.forEach((match) -> artifacts.add(match.group(1)));
			}
		}
		return artifacts;
	}

}
