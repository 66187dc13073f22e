package io.dlock.internal.transaction;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.Driver;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;

import javax.sql.DataSource;

import com.zaxxer.hikari.HikariDataSource;
import io.dlock.DistributedLock;
import io.dlock.LockRegistry;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.RedisServer;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.AfterParameterizedClassInvocation;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.aop.support.AopUtils;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.jdbc.datasource.SimpleDriverDataSource;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;
import static org.mockito.Mockito.mock;

/**
 * Tests that dlock assumes nothing about what lies behind the application's connections,
 * and does not fetch them early.
 */
@Tag("slow")
@ParameterizedClass(name = "{0}")
@ValueSource(strings = { "postgres", "mysql", "mariadb" })
@ExtendWith(OutputCaptureExtension.class)
class ApplicationConnectionTests {

	private static RedisServer redis;

	private static DatabaseServer server;

	private final List<AutoCloseable> resources = new ArrayList<>();

	/** What has passed through an {@link UnknownWrapper}. */
	private final List<String> statements = new CopyOnWriteArrayList<>();

	private volatile boolean tenantSelected;

	private DistributedLock lock;

	private TransactionTemplate transaction;

	private JdbcTemplate jdbc;

	@Parameter
	String database;

	@BeforeParameterizedClassInvocation
	static void startServers(String database) {
		redis = RedisServer.start();
		server = DatabaseServer.start(database);
		assumeTrue(!server.url().startsWith("jdbc:h2"), DatabaseServer.NO_POSTGRES);
		server.execute("CREATE DATABASE tenant");
	}

	@AfterParameterizedClassInvocation
	static void stopServers() throws Exception {
		for (AutoCloseable resource : new AutoCloseable[] { server, redis }) {
			if (resource != null) {
				resource.close();
			}
		}
		server = null;
		redis = null;
	}

	@BeforeEach
	void createTables() {
		for (String url : List.of(server.url(), tenantUrl())) {
			admin(url).batchUpdate("DROP TABLE IF EXISTS orders", "CREATE TABLE orders (id INT)");
		}
	}

	@AfterEach
	void close() throws Exception {
		for (AutoCloseable resource : this.resources.reversed()) {
			resource.close();
		}
	}

	@ParameterizedTest
	@CsvSource({ "redis, outermost", "jdbc, outermost", "redis, below a proxy", "redis, below the pool" })
	void untestedWrapperReceivesOnlyStatementsOfApplication(String store, String position, CapturedOutput output) {
		DataSource dataSource = switch (position) {
			case "outermost" -> wrap(pool(server.url()));
			case "below a proxy" -> new LazyConnectionDataSourceProxy(wrap(pool(server.url())));
			default -> {
				HikariDataSource pool = pool(null);
				pool.setDataSource(wrap(new DriverManagerDataSource(server.url(), "dlock", "")));
				yield pool;
			}
		};
		start(store, dataSource, new JdbcTransactionManager(dataSource));
		this.lock.run(() -> inTransaction(this::order));
		inTransaction(() -> this.lock.run(this::order));
		assertThat(orderCount(server.url())).isEqualTo(2);
		// The check for a late lock assigns a variable its own value.
		assertThat(this.statements).allMatch((sql) -> sql.startsWith("INSERT INTO orders") || sql.startsWith("SET@@t"));
		assertThat(output).containsOnlyOnce("was not fenced")
			.contains(ApplicationConnectionTests.class.getName() + "$")
			.contains(
					store.equals("jdbc") ? "set dlock.fence.table=dlock_fence" : "set dlock.fence.advisory-locks=true");
	}

	@Test
	void untestedDriverBelowPlainPoolIsNotFenced(CapturedOutput output) {
		DataSource untested = wrap(new DriverManagerDataSource(server.url(), "dlock", ""));
		DataSource dataSource = new SimpleDriverDataSource(
				mock(Driver.class,
						(call) -> call.getMethod().getName().equals("connect") ? untested.getConnection() : null),
				server.url());
		start("redis", dataSource, new JdbcTransactionManager(dataSource));
		this.lock.run(() -> inTransaction(this::order));
		assertThat(this.statements).containsExactly("INSERT INTO orders VALUES (1)");
		assertThat(output).containsOnlyOnce("A delayed commit").contains(UnknownWrapper.class.getName());
	}

	/** Open-in-view binds the entity manager of only one persistence unit. */
	@Test
	void secondPersistenceUnitOnSamePoolIsFenced() {
		HikariDataSource pool = pool(server.url());
		EntityManagerFactory viewed = hibernate(pool, false).getEntityManagerFactory();
		start("jdbc", pool, hibernate(pool, false));
		long version = fenceVersion();
		try (EntityManager idle = viewed.createEntityManager()) {
			TransactionSynchronizationManager.bindResource(viewed, new EntityManagerHolder(idle));
			this.lock.run(() -> inTransaction(this::order));
		}
		finally {
			TransactionSynchronizationManager.unbindResource(viewed);
		}
		assertThat(fenceVersion()).isGreaterThan(version);
	}

	@ParameterizedTest
	@CsvSource({ "dlock.fence.table=dlock_fence, dlock_fence, true", "dlock.fence.advisory-locks=true, _lock, false" })
	void explicitSettingAppliesToUntestedWrapper(String setting, String statement, boolean keepsTimeout,
			CapturedOutput output) {
		DataSource dataSource = wrap(pool(server.url()));
		start("redis", dataSource, new JdbcTransactionManager(dataSource), setting);
		this.statements.clear();
		this.lock.run(() -> inTransaction(this::order));
		assertThat(this.statements).anySatisfy((sql) -> assertThat(sql).containsIgnoringCase(statement));
		assertThat(this.statements.stream()
			.noneMatch((sql) -> sql.contains("idle_in_transaction") || sql.contains("@dlock_wait")))
			.as("%s", this.statements)
			.isEqualTo(keepsTimeout);
		assertThat(output).doesNotContain("A delayed commit", "was not fenced");
	}

	@Test
	void tableOfStoreAppliesOnlyToItsDatabase(CapturedOutput output) {
		DataSource tenant = pool(tenantUrl());
		DataSource router = new DelegatingDataSource(pool(server.url())) {
			@Override
			public Connection getConnection() throws SQLException {
				return ApplicationConnectionTests.this.tenantSelected ? tenant.getConnection() : super.getConnection();
			}
		};
		start("jdbc", router, new JdbcTransactionManager(router), "dlock.fence.advisory-locks=true");
		this.lock.run(() -> inTransaction(this::order));
		long version = fenceVersion();
		assertThat(version).isPositive();
		this.tenantSelected = true;
		this.lock.run(() -> inTransaction(this::order));
		inTransaction(() -> this.lock.run(this::order));
		assertThat(orderCount(tenantUrl())).isEqualTo(2);
		assertThat(fenceVersion()).isEqualTo(version);
		assertThat(output).doesNotContain("io.dlock.unfenced");
	}

	@Test
	void tableOfStoreAppliesIfPoolSelectsDatabaseAfterLogin() {
		HikariDataSource pool = pool(
				this.database.equals("postgres") ? server.url() + "?tcpKeepAlive=true" : tenantUrl());
		pool.setCatalog(this.database.equals("postgres") ? "postgres" : "test");
		start("jdbc", pool, new JdbcTransactionManager(pool));
		long version = fenceVersion();
		this.lock.run(() -> inTransaction(this::order));
		assertThat(fenceVersion()).isGreaterThan(version);
	}

	@ParameterizedTest
	@ValueSource(strings = { "redis", "jdbc" })
	void lockedMethodCanSelectTenantUntilHibernateFetchesConnection(String store, CapturedOutput output) {
		AbstractRoutingDataSource router = new AbstractRoutingDataSource() {
			@Override
			protected Object determineCurrentLookupKey() {
				return ApplicationConnectionTests.this.tenantSelected;
			}
		};
		router.setTargetDataSources(
				Map.of(false, withoutAutoCommit(pool(server.url())), true, withoutAutoCommit(pool(tenantUrl()))));
		router.afterPropertiesSet();
		start(store, pool(server.url()), hibernate(router, true), "dlock.fence.advisory-locks=true");
		Runnable orderForTenant = () -> {
			this.tenantSelected = true;
			new JdbcTemplate(router).update("INSERT INTO orders VALUES (1)");
			this.tenantSelected = false;
		};
		this.lock.run(() -> inTransaction(orderForTenant));
		inTransaction(() -> this.lock.run(orderForTenant::run));
		assertThat(orderCount(tenantUrl())).isEqualTo(2);
		assertThat(orderCount(server.url())).isZero();
		// MySQL's locks apply to the whole server.
		if (this.database.equals("postgres")) {
			assertThat(output).containsOnlyOnce("selected its database too late");
		}
	}

	@Test
	void transactionThatWaitsBeforeItsFirstStatementOccupiesNoConnection(CapturedOutput output) throws Exception {
		HikariDataSource pool = withoutAutoCommit(pool(server.url()));
		start("redis", pool, hibernate(pool, true));
		Thread waiter;
		try (var _ = this.lock.acquire()) {
			waiter = Thread.ofPlatform().start(() -> inTransaction(() -> this.lock.run(this::order)));
			await().until(() -> Stream.of(waiter.getStackTrace())
				.anyMatch((frame) -> frame.getClassName().endsWith(".Waiter")));
			assertThat(pool.getHikariPoolMXBean().getActiveConnections()).isZero();
		}
		waiter.join();
		assertThat(orderCount(server.url())).isOne();
		assertThat(output).doesNotContain("io.dlock.unfenced");
	}

	private JpaTransactionManager hibernate(DataSource dataSource, boolean delaysConnection) {
		LocalContainerEntityManagerFactoryBean factory = new LocalContainerEntityManagerFactoryBean();
		factory.setDataSource(dataSource);
		factory.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
		factory.setManagedTypes(PersistenceManagedTypes.of());
		factory.setJpaPropertyMap(Map.of("hibernate.connection.provider_disables_autocommit", delaysConnection));
		factory.afterPropertiesSet();
		this.resources.add(factory::destroy);
		return new JpaTransactionManager(factory.getObject());
	}

	private void start(String store, DataSource dataSource, PlatformTransactionManager manager, String... properties) {
		Stream<String> address = store.equals("redis") ? Stream.of("dlock.host=127.0.0.1", "dlock.port=" + redis.port())
				: Stream.of();
		var context = new SpringApplicationBuilder(Application.class).web(WebApplicationType.NONE)
			.properties(Stream.concat(address, Stream.of(properties)).toArray(String[]::new))
			.initializers((GenericApplicationContext beans) -> {
				beans.registerBean(DataSource.class, () -> dataSource);
				beans.registerBean("manager", PlatformTransactionManager.class, () -> manager);
			})
			.run("--dlock.store=" + store);
		this.resources.add(context);
		this.lock = context.getBean(LockRegistry.class).obtain("order");
		this.lock.run(Thread::onSpinWait);
		this.transaction = new TransactionTemplate(manager);
		this.jdbc = new JdbcTemplate(dataSource);
	}

	private void inTransaction(Runnable work) {
		this.transaction.executeWithoutResult((_) -> work.run());
	}

	private void order() {
		this.jdbc.update("INSERT INTO orders VALUES (1)");
	}

	private static int orderCount(String url) {
		return admin(url).queryForObject("SELECT COUNT(*) FROM orders", Integer.class);
	}

	private static long fenceVersion() {
		return admin(server.url()).queryForObject("SELECT COALESCE(MAX(version), 0) FROM dlock_fence", Long.class);
	}

	private static JdbcTemplate admin(String url) {
		return new JdbcTemplate(new DriverManagerDataSource(url, "dlock", ""));
	}

	private static String tenantUrl() {
		return server.url().replaceFirst("(\\d)/\\w+", "$1/tenant");
	}

	private HikariDataSource pool(String url) {
		HikariDataSource pool = new HikariDataSource();
		pool.setJdbcUrl(url);
		pool.setUsername("dlock");
		pool.setMinimumIdle(1);
		this.resources.add(pool);
		return pool;
	}

	private static HikariDataSource withoutAutoCommit(HikariDataSource pool) {
		pool.setAutoCommit(false);
		return pool;
	}

	private DataSource wrap(DataSource target) {
		return new DelegatingDataSource(target) {
			@Override
			public Connection getConnection() throws SQLException {
				return UnknownWrapper.wrap(Connection.class, super.getConnection(),
						ApplicationConnectionTests.this.statements);
			}

			@Override
			public Connection getConnection(String username, String password) throws SQLException {
				return getConnection();
			}
		};
	}

	/** Passes every call on, including {@code unwrap}, and records the SQL. */
	private record UnknownWrapper(Object delegate, List<String> statements) implements InvocationHandler {

		static <T> T wrap(Class<T> type, Object target, List<String> statements) {
			return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] { type },
					new UnknownWrapper(target, statements)));
		}

		@Override
		public Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
			if (method.getName().matches("prepareStatement|execute.*") && arguments != null) {
				this.statements.add((String) arguments[0]);
			}
			Object result = AopUtils.invokeJoinpointUsingReflection(this.delegate, method, arguments);
			return method.getName().equals("createStatement") ? wrap(Statement.class, result, this.statements) : result;
		}

	}

	@ImportAutoConfiguration(DlockAutoConfiguration.class)
	static class Application {

	}

}
