package io.dlock.internal.store.jdbc;

import java.beans.PropertyDescriptor;
import java.sql.Connection;
import java.sql.Driver;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

import javax.sql.DataSource;

import com.zaxxer.hikari.HikariDataSource;
import io.dlock.LockRegistry;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import org.apache.commons.dbcp2.BasicDataSource;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.mockito.Answers;

import org.springframework.beans.BeanUtils;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.SimpleDriverDataSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.ArgumentMatchers.assertArg;
import static org.mockito.ArgumentMatchers.eq;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.verify;

/**
 * Tests that {@link UnpooledDataSource} connects like the application's pool. Every pool
 * setting must be either applied or known to be irrelevant.
 */
class DatabaseConnectionTests {

	/** Settings of HikariCP, Commons DBCP2 and Tomcat's pool that dlock applies. */
	private static final String APPLIED = """
			catalog connectionInitSql credentials credentialsProvider credentialsProviderClassName dataSource
			dataSourceClassName dataSourceProperties driverClassName jdbcUrl password schema username
			connectionInitSqls connectionProperties defaultCatalog defaultSchema driver url
			dbProperties initSQL initSQLs poolProperties""";

	/** The remaining settings, grouped by the reason for ignoring them. */
	private static final Map<String, String> IGNORED = Map.of("dlock manages the lifecycle of its connection", """
			allowPoolSuspension idleTimeout initializationFailTimeout leakDetectionThreshold maxLifetime
			maximumPoolSize minimumIdle
			abandonedUsageTracking autoCommitOnReturn enableAutoCommitOnReturn evictionPolicyClassName initialSize lifo
			durationBetweenEvictionRuns maxConn maxConnLifetimeMillis maxIdle maxTotal maxWait maxWaitMillis
			minEvictableIdle minEvictableIdleTimeMillis minIdle numTestsPerEvictionRun removeAbandonedOnBorrow
			removeAbandonedOnMaintenance removeAbandonedTimeout rollbackOnReturn softMinEvictableIdle
			softMinEvictableIdleTimeMillis timeBetweenEvictionRunsMillis
			abandonWhenPercentageFull commitOnReturn fairQueue ignoreExceptionOnPreLoad maxActive maxAge
			propagateInterruptState removeAbandoned rollbackOnAbandon suspectTimeout useLock""",
			"dlock has its own timeouts and validation", """
					connectionTestQuery connectionTimeout exceptionOverride exceptionOverrideClassName
					isolateInternalQueries keepaliveTime loginTimeout validationTimeout
					connectionFactoryClassName defaultQueryTimeout disconnectionIgnoreSqlCodes disconnectionSqlCodes
					fastFailValidation testOnBorrow testOnCreate testOnReturn testWhileIdle validationQuery
					validationQueryTimeout
					testOnConnect validationInterval validator validatorClassName""",
			"dlock needs a writable auto-commit connection", """
					autoCommit readOnly transactionIsolation
					defaultAutoCommit defaultReadOnly defaultTransactionIsolation""",
			"only affects the objects that the pool hands out", """
					accessToUnderlyingConnectionAllowed alternateUsernameAllowed cacheState clearStatementPoolOnReturn
					driverClassLoader jdbcInterceptors maxOpenPreparedStatements poolPreparedStatements
					useDisposableConnectionFacade useEquals useStatementFacade""",
			"only affects monitoring or the pool's threads", """
					healthCheckProperties healthCheckRegistry logWriter metricRegistry metricsTrackerFactory poolName
					registerMbeans scheduledExecutor threadFactory
					abandonedLogWriter jmxName logAbandoned logExpiredConnections registerConnectionMBean
					jmxEnabled logValidationErrors name""",
			// See createWhenPoolHidesItsSettingsThrowsException.
			"a pool that is configured only by this is rejected", "dataSourceJNDI");

	private final Driver driver = mock(Driver.class);

	private final Connection connection = mock(Connection.class, Answers.RETURNS_DEEP_STUBS);

	/**
	 * If this fails after a pool was upgraded, check whether the new setting can be
	 * required for connecting.
	 */
	@ParameterizedTest
	@ValueSource(
			classes = { HikariDataSource.class, BasicDataSource.class, org.apache.tomcat.jdbc.pool.DataSource.class })
	void everyPoolSettingIsAppliedOrKnownToBeIrrelevant(Class<?> pool) {
		List<String> known = Stream.concat(Stream.of(APPLIED), IGNORED.values().stream())
			.flatMap((names) -> Stream.of(names.split("\\s+")))
			.toList();
		assertThat(known).doesNotHaveDuplicates();
		assertThat(BeanUtils.getPropertyDescriptors(pool)).filteredOn((property) -> property.getWriteMethod() != null)
			.extracting(PropertyDescriptor::getName)
			.isNotEmpty()
			.isSubsetOf(known);
	}

	static Stream<DataSource> pools() throws SQLException {
		HikariDataSource hikari = new HikariDataSource();
		hikari.setJdbcUrl("jdbc:any:shop");
		hikari.setUsername("user");
		hikari.setPassword("secret");
		hikari.addDataSourceProperty("sslmode", "require");
		hikari.setConnectionInitSql("SET ROLE owner");
		hikari.setCatalog("orders");
		BasicDataSource dbcp = new BasicDataSource();
		dbcp.setUrl("jdbc:any:shop");
		dbcp.setUsername("user");
		dbcp.setPassword("secret");
		dbcp.setConnectionProperties("sslmode=require");
		dbcp.setConnectionInitSqls(List.of("SET TIME ZONE UTC", "SET ROLE owner"));
		dbcp.setDefaultCatalog("orders");
		org.apache.tomcat.jdbc.pool.DataSource tomcat = new org.apache.tomcat.jdbc.pool.DataSource();
		tomcat.setUrl("jdbc:any:shop");
		tomcat.setUsername("user");
		tomcat.setPassword("secret");
		tomcat.setConnectionProperties("sslmode=require");
		tomcat.setInitSQL("SET ROLE owner");
		tomcat.setDefaultCatalog("orders");
		return Stream.of(hikari, dbcp, tomcat);
	}

	@ParameterizedTest
	@MethodSource("pools")
	void getConnectionAppliesPoolSettings(DataSource pool) throws SQLException {
		given(this.driver.acceptsURL("jdbc:any:shop")).willReturn(true);
		given(this.driver.connect(any(), any())).willReturn(this.connection);
		DriverManager.registerDriver(this.driver);
		try {
			assertThat(new UnpooledDataSource(pool).getConnection()).isSameAs(this.connection);
		}
		finally {
			DriverManager.deregisterDriver(this.driver);
		}
		verify(this.driver).connect(eq("jdbc:any:shop"), assertArg((properties) -> assertThat(properties)
			.containsAllEntriesOf(Map.of("user", "user", "password", "secret", "sslmode", "require"))));
		verify(this.connection).setCatalog("orders");
		verify(this.connection.createStatement()).execute("SET ROLE owner");
	}

	/** The timeout ends a login that hangs. */
	@ParameterizedTest
	@CsvSource({ "jdbc:postgresql:shop, 40", "jdbc:otel:postgresql:shop, 40", "jdbc:aws-wrapper:postgresql:shop, 40000",
			"jdbc:mysql:shop, 40000" })
	void socketTimeoutUsesTheUnitOfTheDriver(String url, String timeout) throws SQLException {
		given(this.driver.connect(any(), any())).willReturn(this.connection);
		BasicDataSource pool = new BasicDataSource();
		pool.setDriver(this.driver);
		pool.setUrl(url);
		assertThat(new UnpooledDataSource(pool).getConnection()).isSameAs(this.connection);
		verify(this.driver).connect(eq(url),
				assertArg((properties) -> assertThat(properties.getProperty("socketTimeout")).isEqualTo(timeout)));
	}

	@Test
	void getConnectionWhenUserIsInUrlPassesPassword() throws SQLException {
		HikariDataSource pool = new HikariDataSource();
		pool.setJdbcUrl("jdbc:h2:mem:user;USER=shop");
		pool.setPassword("secret");
		try (Connection first = DriverManager.getConnection("jdbc:h2:mem:user", "shop", "secret");
				Connection own = new UnpooledDataSource(pool).getConnection()) {
			assertThat(own.getCatalog()).isEqualTo(first.getCatalog());
		}
	}

	@Test
	void connectionSettingsReflectUrlAndUserButNotPassword() {
		DriverManagerDataSource pool = new DriverManagerDataSource("jdbc:any:shop", "user", "secret");
		UnpooledDataSource dataSource = new UnpooledDataSource(pool);
		Object initial = dataSource.connectionSettings();
		pool.setPassword("rotated");
		assertThat(dataSource.connectionSettings()).isEqualTo(initial);
		pool.setUsername("rotated");
		Object withNewUser = dataSource.connectionSettings();
		assertThat(withNewUser).isNotEqualTo(initial);
		pool.setUrl("jdbc:any:standby");
		assertThat(dataSource.connectionSettings()).isNotEqualTo(withNewUser);
	}

	@Test
	void getConnectionUsesConfiguredDriverInstance() throws SQLException {
		given(this.driver.connect(any(), any())).willReturn(this.connection);
		assertThat(new UnpooledDataSource(new SimpleDriverDataSource(this.driver, "jdbc:any:shop")).getConnection())
			.isSameAs(this.connection);
	}

	/** An uncommitted grant would keep its row locked and vanish with the connection. */
	@ParameterizedTest
	@ValueSource(strings = { "url=jdbc:h2:mem:manual;AUTOCOMMIT=OFF", "hikari.auto-commit=false",
			"hikari.connection-init-sql=SET AUTOCOMMIT OFF" })
	void acquireCommitsWhenAutoCommitIsDisabled(String setting) {
		new ApplicationContextRunner()
			.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class, DataSourceAutoConfiguration.class))
			.withPropertyValues("dlock.store=jdbc", "spring.datasource." + setting)
			.run((context) -> {
				assertThat(context.getBean(LockRegistry.class).obtain("stock").tryLock()).isTrue();
				assertThat(new JdbcTemplate(context.getBean(DataSource.class))
					.queryForList("SELECT name FROM dlock_locks", String.class)).containsExactly("stock");
			});
	}

	@Test
	void connectionFailureNamesUrlAndUserButNotPassword() {
		HikariDataSource pool = new HikariDataSource();
		pool.setJdbcUrl("jdbc:postgresql://me:secret@localhost:1/shop?password=secret");
		assertThat(new UnpooledDataSource(pool)).hasToString("jdbc:postgresql:…");
		pool.setJdbcUrl("jdbc:postgresql://localhost:1/shop?password=secret");
		pool.setUsername("me");
		assertThatThrownBy(() -> new UnpooledDataSource(pool).getConnection()).isInstanceOf(SQLException.class)
			.hasMessageContainingAll("jdbc:postgresql://localhost:1/shop… as user me", "wrapper")
			.hasMessageNotContaining("secret");
	}

	@Test
	void createWhenPoolHidesItsSettingsThrowsException() {
		HikariDataSource pool = new HikariDataSource();
		pool.setDataSourceJNDI("jdbc/shop");
		DataSource oraclePool = new DriverManagerDataSource("jdbc:any:shop") {

			@Override
			public String getPassword() {
				throw new NoSuchMethodError("deprecated");
			}

		};
		for (DataSource each : List.of(pool, oraclePool)) {
			assertThatThrownBy(() -> new UnpooledDataSource(each))
				.hasMessageContaining("does not expose its URL or password");
		}
	}

}
