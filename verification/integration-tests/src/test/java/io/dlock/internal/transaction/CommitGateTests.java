package io.dlock.internal.transaction;

import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import java.util.stream.Stream;

import javax.sql.DataSource;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LeaseGroup;
import io.dlock.LockLostException;
import io.dlock.LockOptions;
import io.dlock.LockRegistry;
import io.dlock.LockedRunnable;
import io.dlock.StaleLockException;
import io.dlock.internal.hibernate.CommitCheck;
import io.dlock.internal.sql.AdvisoryLocks;
import io.dlock.internal.sql.Dialect;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.RedisServer;
import io.dlock.testing.TcpProxy;
import io.dlock.testing.ThreadPerTask;
import io.dlock.testing.application.TestApplication;
import jakarta.persistence.EntityManagerFactory;
import org.aopalliance.intercept.MethodInterceptor;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.AfterParameterizedClassInvocation;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.orm.jpa.EntityManagerFactoryUtils;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.ConfigurableTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.util.function.ThrowingSupplier;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatRuntimeException;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;
import static org.mockito.AdditionalAnswers.delegatesTo;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.BDDMockito.willReturn;
import static org.mockito.BDDMockito.willThrow;
import static org.mockito.Mockito.mock;

/**
 * Tests for the default protection of commits, with two instances and locks in Redis.
 */
@Tag("slow")
@ParameterizedClass(name = "{0}")
@ValueSource(strings = { "postgres", "mariadb", "mysql" })
@ExtendWith(OutputCaptureExtension.class)
@EnabledIf(value = "io.dlock.testing.RedisServer#isInstalled", disabledReason = RedisServer.NOT_INSTALLED)
class CommitGateTests {

	private static final String KEY = "account:1";

	private static final Runnable NOTHING = CommitGateTests::doNothing;

	private static RedisServer redis;

	private static DatabaseServer server;

	private static Instance first;

	private static Instance second;

	private final boolean postgres;

	CommitGateTests(String database) {
		this.postgres = database.equals("postgres");
	}

	@BeforeParameterizedClassInvocation
	static void startInstances(String database) {
		redis = RedisServer.start();
		server = DatabaseServer.start(database);
		assumeTrue(!server.url().startsWith("jdbc:h2"), DatabaseServer.NO_POSTGRES);
		server.execute("CREATE TABLE account (balance INT)", "INSERT INTO account VALUES (0)");
		// The explicit setting lets it fence through the wrapper of FaultyDatabase.
		first = new Instance(server.url(), "spring.datasource.hikari.maximum-pool-size=1",
				"dlock.fence.advisory-locks=true");
		second = new Instance(server.url());
	}

	@AfterParameterizedClassInvocation
	static void stopInstances() throws Exception {
		for (AutoCloseable resource : new AutoCloseable[] { first, second, server, redis }) {
			if (resource != null) {
				resource.close();
			}
		}
		first = null;
		second = null;
		server = null;
	}

	@BeforeEach
	void clearAccount() {
		server.execute("UPDATE account SET balance = 0");
	}

	@Test
	void lockAfterStatementWaitsForDelayedCommit() {
		assertWaitsForCommit(() -> first.lock().run(() -> first.deposit(NOTHING)), first,
				() -> second.inTransaction(() -> {
					second.jdbc.execute("SELECT 1");
					second.lock().run(() -> second.deposit(NOTHING));
				}));
	}

	@Test
	void lockAtStartOfTransactionCostsOneRequest() {
		assumeTrue(this.postgres, "Only PostgreSQL begins a transaction for the wait");
		try (TcpProxy proxy = TcpProxy.to(server.port());
				Instance instance = new Instance(server.url().replace(":" + server.port(), ":" + proxy.port()),
						"spring.datasource.hikari.maximum-pool-size=1")) {
			instance.inTransaction(() -> {
				long before = proxy.commands().reads();
				instance.lock().run(() -> assertThat(proxy.commands().reads() - before).isOne());
			});
		}
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void transactionThatBeginsWithLockIsRolledBack(boolean jpa) {
		try (EntityManagerFactory entityManagers = createEntityManagerFactory("DELAYED_ACQUISITION_AND_HOLD")) {
			TransactionTemplate template = jpa ? new TransactionTemplate(createManager(entityManagers))
					: first.transaction;
			template.executeWithoutResult((status) -> {
				first.lock().run(() -> assertThat(first.jdbc.update("UPDATE account SET balance = 1")).isOne());
				status.setRollbackOnly();
			});
		}
		assertThat(balance()).isZero();
	}

	@Test
	void transactionThatBeginsWithLockStaysReadOnly() {
		assumeTrue(this.postgres, "Only PostgreSQL begins a transaction for the wait");
		TransactionTemplate readOnly = new TransactionTemplate(first.transaction.getTransactionManager());
		readOnly.setReadOnly(true);
		assertThatRuntimeException()
			.isThrownBy(() -> readOnly.executeWithoutResult((status) -> first.lock().run(() -> first.deposit(NOTHING))))
			.withMessageContaining("25006");
		assertThat(balance()).isZero();
	}

	@Test
	void transactionIsRolledBackAfterItsWaitHasTimedOut() throws SQLException {
		assumeTrue(this.postgres, "lock_timeout is specific to PostgreSQL");
		try (Instance instance = new Instance(server.url(),
				"spring.datasource.hikari.connection-init-sql=SET lock_timeout = 100");
				Connection committing = server.connect()) {
			committing.setAutoCommit(false);
			Dialect.of(committing).advisoryLocks(committing).lock(committing, List.of(KEY), 60);
			assertThatExceptionOfType(StaleLockException.class).isThrownBy(() -> instance.inTransaction(() -> {
				assertThatExceptionOfType(StaleLockException.class)
					.isThrownBy(() -> instance.lock().run(() -> instance.deposit(NOTHING)));
				assertThat(instance.jdbc.update("UPDATE account SET balance = 1")).isOne();
			}));
		}
		assertThat(balance()).isZero();
	}

	@Test
	void waitDoesNotTakeSnapshotBeforeSecondLock() {
		assumeTrue(this.postgres, "Only PostgreSQL takes a snapshot for the wait");
		TransactionTemplate snapshot = new TransactionTemplate(second.transaction.getTransactionManager());
		snapshot.setIsolationLevel(TransactionDefinition.ISOLATION_REPEATABLE_READ);
		snapshot.executeWithoutResult((status) -> {
			second.jdbc.execute("SET LOCAL work_mem = '8MB'");
			second.locks.obtain("other").run(() -> {
				async(() -> first.lock().run(() -> first.deposit(NOTHING))).join();
				second.lock().run(() -> second.deposit(NOTHING));
			});
		});
		assertThat(balance()).isEqualTo(2);
	}

	@Test
	void waitThatExceedsExecutionTimeRejectsTransaction() throws SQLException {
		String limit = this.postgres ? "statement_timeout = 500"
				: server.url().startsWith("jdbc:mariadb") ? "max_statement_time = 0.5" : "max_execution_time = 500";
		try (Instance instance = new Instance(server.url(),
				"spring.datasource.hikari.connection-init-sql=SET " + limit);
				Connection committing = server.connect()) {
			committing.setAutoCommit(false);
			Dialect.of(committing).advisoryLocks(committing).lock(committing, List.of(KEY), 60);
			assertThatExceptionOfType(StaleLockException.class)
				.isThrownBy(() -> instance.lock().run(() -> instance.deposit(NOTHING)));
		}
		assertThat(balance()).isZero();
	}

	@Test
	void waitThatFailsWithUnknownErrorRejectsTransactionEvenIfCaught() {
		try (FaultyDatabase database = new FaultyDatabase((sql) -> {
			if (sql.contains("IS_FREE_LOCK") || sql.contains("pg_is_in_recovery")) {
				throw new SQLException("Something new", "HY000", 9999);
			}
			return sql;
		})) {
			assertThatExceptionOfType(StaleLockException.class).isThrownBy(() -> database.inTransaction(() -> {
				database.jdbc.update("UPDATE account SET balance = 1");
				assertThatExceptionOfType(StaleLockException.class).isThrownBy(() -> first.lock().run(NOTHING::run));
			})).withMessageContaining("Something new");
		}
		assertThat(balance()).isZero();
	}

	@Test
	void serverWithoutSavepointsFailsOneTransaction() {
		assumeTrue(this.postgres, "Only PostgreSQL needs a savepoint");
		try (FaultyDatabase database = new FaultyDatabase((sql) -> sql.replace("SAVEPOINT", "UNKNOWN"))) {
			Runnable deposit = () -> first.lock()
				.run(() -> database
					.inTransaction(() -> database.jdbc.update("UPDATE account SET balance = balance + 1")));
			assertThatExceptionOfType(StaleLockException.class).isThrownBy(deposit::run);
			deposit.run();
		}
		assertThat(balance()).isOne();
	}

	@Test
	void serverWithoutSavepointsAndAdvisoryLocksFailsNoTransaction() {
		assumeTrue(this.postgres, "Only PostgreSQL needs a savepoint");
		try (FaultyDatabase database = new FaultyDatabase(
				(sql) -> sql.replace("SAVEPOINT", "UNKNOWN").replace("pg_advisory", "unknown"))) {
			database.inTransaction(() -> {
				database.jdbc.update("UPDATE account SET balance = 1");
				first.lock().run(() -> database.jdbc.update("UPDATE account SET balance = balance + 1"));
			});
		}
		assertThat(balance()).isEqualTo(2);
	}

	/** HikariCP closes the connection after this SQL state. */
	@Test
	void unsupportedFeatureBehindHikariFailsNoTransaction(CapturedOutput output) {
		assumeTrue(this.postgres, "Only PostgreSQL lets a user replace its functions");
		server.execute("CREATE SCHEMA compatible", """
				CREATE FUNCTION compatible.pg_advisory_xact_lock(bigint) RETURNS void LANGUAGE plpgsql
				AS $$ BEGIN RAISE feature_not_supported; END $$""");
		try (Instance instance = new Instance(server.url(),
				"spring.datasource.hikari.connection-init-sql=SET search_path = public, compatible, pg_catalog")) {
			instance.lock().run(() -> instance.deposit(NOTHING));
			instance.inTransaction(() -> instance.lock().run(() -> instance.deposit(NOTHING)));
		}
		assertThat(balance()).isEqualTo(2);
		assertThat(output.getAll().lines()).filteredOn((line) -> line.contains("A delayed commit")).hasSize(1);
	}

	@Test
	void sessionBehindAnotherDriverIsNotChanged() throws SQLException {
		try (Connection connection = server.connect()) {
			Connection middleware = mock(Connection.class, delegatesTo(connection));
			willReturn(false).given(middleware).isWrapperFor(any());
			assertThat(Dialect.of(middleware).advisoryLocks(middleware)).isNull();
		}
	}

	@Test
	void proxyWhoseSessionIdMatchesByChanceFailsOneTransaction() {
		assumeTrue(!this.postgres, "Only MySQL and MariaDB compare session IDs");
		AtomicBoolean matches = new AtomicBoolean(true);
		try (FaultyDatabase proxy = new FaultyDatabase(
				(sql) -> (sql.contains("CONNECTION_ID()") && !matches.getAndSet(false))
						? sql.replace("CONNECTION_ID()", "0") : sql)) {
			Runnable deposit = () -> first.lock()
				.run(() -> proxy.inTransaction(() -> proxy.jdbc.update("UPDATE account SET balance = balance + 1")));
			assertThatExceptionOfType(StaleLockException.class).isThrownBy(deposit::run);
			deposit.run();
		}
		assertThat(balance()).isOne();
	}

	@Test
	void namedLockIsReleasedWithUnusualSettings() {
		assumeTrue(!this.postgres, "PostgreSQL releases its locks with the transaction");
		String host = server.url().replaceFirst(".*//([^/]*).*", "$1");
		boolean mariaDb = server.url().startsWith("jdbc:mariadb");
		String url = mariaDb ? server.url()
				: server.url().replace("//" + host, "loadbalance://" + host + ",localhost:" + server.port());
		String mode = mariaDb ? "EMPTY_STRING_IS_NULL" : "STRICT_ALL_TABLES";
		try (Instance instance = new Instance(url,
				"spring.datasource.hikari.connection-init-sql=SET sql_mode = '" + mode + "'")) {
			for (int i = 0; i < 20; i++) {
				instance.lock().run(() -> instance.deposit(NOTHING));
				assertThat(namedLockCount()).isZero();
			}
		}
		assertThat(balance()).isEqualTo(20);
	}

	/** The driver reports such a connection as load balanced. */
	@Test
	void replicationUrlKeepsAdvisoryLocks() throws SQLException {
		assumeTrue(server.url().startsWith("jdbc:mysql"), "The URL is specific to MySQL's driver");
		String url = server.url().replaceFirst("//([^/]*)", "replication://$1,localhost:" + server.port());
		try (Connection connection = DriverManager.getConnection(url, "dlock", "")) {
			assertThat(Dialect.of(connection).advisoryLocks(connection)).isNotNull();
		}
	}

	@Test
	void commitThatDoesNotGetItsNamedLockIsRejected() throws SQLException {
		assumeTrue(!this.postgres, "PostgreSQL reports a timeout as an error");
		try (FaultyDatabase impatient = new FaultyDatabase(
				(sql) -> sql.replace(", " + AdvisoryLocks.WAIT_SECONDS + ")", ", 0)"));
				Connection other = server.connect()) {
			JdbcTemplate otherSession = new JdbcTemplate(new SingleConnectionDataSource(other, true));
			assertThatExceptionOfType(StaleLockException.class)
				.isThrownBy(() -> first.lock().run(() -> impatient.inTransaction(() -> {
					impatient.jdbc.update("UPDATE account SET balance = 1");
					lanes().forEach((lane) -> otherSession.execute("SELECT GET_LOCK('" + lane + "', 0)"));
				})))
				.withMessageContaining("still under way");
		}
		assertThat(balance()).isZero();
	}

	@Test
	void unlockOnAnotherSessionFails() throws SQLException {
		assumeTrue(!this.postgres, "PostgreSQL releases its locks with the transaction");
		try (Connection other = server.connect()) {
			AdvisoryLocks locks = Dialect.of(other).advisoryLocks(other);
			assertThatExceptionOfType(SQLException.class)
				.isThrownBy(() -> other.createStatement().execute(locks.unlockSql(List.of(KEY), true)));
		}
	}

	@Test
	void connectionThatRemainsInAutoCommitIsClosed() throws SQLException {
		assumeTrue(this.postgres, "Only PostgreSQL begins a transaction for the wait");
		try (Connection connection = server.connect()) {
			connection.setAutoCommit(false);
			Connection failing = mock(Connection.class, delegatesTo(connection));
			willThrow(new SQLException("Simulated")).given(failing).setAutoCommit(false);
			AdvisoryLocks locks = Dialect.of(failing).advisoryLocks(failing);
			assertThatExceptionOfType(SQLException.class).isThrownBy(() -> locks.awaitUnlocked(failing, List.of(KEY)));
			assertThat(connection.isClosed()).isTrue();
		}
	}

	/** With 4,000 keys, PostgreSQL has no room for a lock per key. */
	@ParameterizedTest
	@CsvSource({ "100, account:0", "4000, order:1" })
	void largeCommitDelaysOnlyItsOwnKeys(int keyCount, String unrelatedKey) {
		int count = this.postgres ? keyCount : Math.min(keyCount, 200);
		String[] keys = IntStream.rangeClosed(1, count).mapToObj((id) -> "account:" + id).toArray(String[]::new);
		assertWaitsForCommit(() -> {
			try (LeaseGroup leases = first.locks.acquireAll(Duration.ofMinutes(1), keys)) {
				leases.run(() -> first.deposit(NOTHING));
			}
		}, first, () -> {
			second.locks.obtain(unrelatedKey).run(() -> second.inTransaction(() -> second.jdbc.execute("SELECT 1")));
			second.unrelatedCommits.incrementAndGet();
			second.lock().run(() -> second.deposit(NOTHING));
		}, () -> assertThat(second.unrelatedCommits.getAndSet(0)).isOne());
	}

	@Test
	void nextHolderWaitsBehindPgBouncer() {
		assumeTrue(this.postgres, "PgBouncer requires PostgreSQL");
		try (Instance pooled = new Instance(server.throughPgBouncer())) {
			String settings = pooled.sessionState();
			assertWaitsForCommit(() -> pooled.lock().run(() -> pooled.deposit(NOTHING)), pooled,
					() -> second.lock().run(() -> second.deposit(NOTHING)));
			assertThat(pooled.sessionState()).isEqualTo(settings);
			assertThat(advisoryLockCount()).isZero();
		}
	}

	@Test
	void silentHolderOfFenceRowIsDisconnectedAfterOneTtl() {
		try (Instance silent = new Instance(server.url(), "dlock.fence.table=dlock_fence",
				"spring.datasource.hikari.maximum-pool-size=1");
				Instance next = new Instance(server.url(), "dlock.fence.table=dlock_fence")) {
			DistributedLock brief = silent.locks.obtain(KEY, LockOptions.defaults().withTtl(Duration.ofSeconds(2)));
			String before = silent.sessionState();
			// A pause before the commit is not limited.
			brief.run(() -> silent.deposit(() -> await().pollDelay(Duration.ofSeconds(3)).until(() -> true)));
			assertThat(silent.sessionState()).isEqualTo(before);
			silent.atNextCommit(() -> {
				redis.deleteLock(KEY);
				async(() -> next.lock().run(() -> next.deposit(NOTHING))).join();
			});
			assertThatRuntimeException().isThrownBy(() -> brief.run(() -> silent.inTransaction(() -> {
				silent.jdbc.update("INSERT INTO account VALUES (100)");
			})));
		}
		assertThat(server.queryForInt("SELECT SUM(balance) FROM account")).isEqualTo(2);
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void connectionReturnsToPoolUnchanged(boolean rejected) {
		String before = first.sessionState();
		AtomicReference<String> atCommit = new AtomicReference<>();
		first.atNextCommit(() -> {
			atCommit.set(first.sessionState());
			if (rejected) {
				throw new IllegalStateException("Rejected by a listener");
			}
		});
		Throwable failure = catchThrowable(() -> first.lock().run(() -> first.deposit(NOTHING)));
		assertThat(failure != null).isEqualTo(rejected);
		assertThat(balance()).isEqualTo(rejected ? 0 : 1);
		assertThat(atCommit.get()).isNotNull().isNotEqualTo(before);
		assertThat(first.sessionState()).isEqualTo(before);
	}

	/** In the second mode, Hibernate returns the connection during the commit. */
	@ParameterizedTest
	@CsvSource({ "DELAYED_ACQUISITION_AND_HOLD, true", "DELAYED_ACQUISITION_AND_RELEASE_AFTER_TRANSACTION, false" })
	void connectionOfJpaReturnsToPoolUnchanged(String mode, boolean keepsConnection) {
		try (EntityManagerFactory entityManagers = createEntityManagerFactory(mode)) {
			JpaTransactionManager manager = createManager(entityManagers);
			manager.addListener(first);
			String before = first.sessionState();
			AtomicReference<String> atCommit = new AtomicReference<>();
			// Follows dlock's own check within Hibernate's commit.
			first.atNextCommit(
					() -> CommitCheck.register(EntityManagerFactoryUtils.getTransactionalEntityManager(entityManagers),
							() -> atCommit.set(first.sessionState())));
			first.lock()
				.run(() -> new TransactionTemplate(manager)
					.executeWithoutResult((status) -> first.jdbc.update("UPDATE account SET balance = 1")));
			assertThat(balance()).isOne();
			assertThat(!atCommit.get().equals(before)).as("gated").isEqualTo(this.postgres || keepsConnection);
			assertThat(first.sessionState()).isEqualTo(before);
		}
	}

	@Test
	void fenceTableReplacesAdvisoryLocks() {
		try (Instance instance = new Instance(server.url(), "dlock.fence.table=dlock_fence",
				"spring.datasource.hikari.maximum-pool-size=1")) {
			AtomicReference<String> atCommit = new AtomicReference<>();
			String before = instance.sessionState();
			String locksBefore = instance.advisoryLockState();
			instance.atNextCommit(() -> atCommit.set(instance.advisoryLockState()));
			instance.lock().run(() -> instance.deposit(NOTHING));
			assertThat(atCommit).hasValue(locksBefore);
			assertThat(instance.sessionState()).isEqualTo(before);
			assertThat(balance()).isOne();
		}
	}

	@Test
	void propertyDisablesAdvisoryLocks(CapturedOutput output) {
		try (Instance instance = new Instance(server.url(), "dlock.fence.advisory-locks=false",
				"spring.datasource.hikari.maximum-pool-size=1")) {
			String before = instance.sessionState();
			AtomicReference<String> atCommit = new AtomicReference<>();
			instance.atNextCommit(() -> atCommit.set(instance.sessionState()));
			instance.lock().run(() -> instance.deposit(NOTHING));
			assertThat(atCommit).hasValue(before);
			assertThat(balance()).isOne();
			assertThat(output).doesNotContain("dlock.unfenced");
		}
	}

	@Test
	void commitWaitsForRedisDuringBlip() throws InterruptedException {
		try (Lease lease = first.lock().acquire()) {
			first.deposit(() -> {
				awaitEndOfHeadStart(lease);
				redis.cli("CLIENT", "PAUSE", "500");
			});
		}
		assertThat(balance()).isOne();
	}

	@Test
	void revokedFunctionsCauseOneWarning(CapturedOutput output) {
		assumeTrue(this.postgres, "Only PostgreSQL can deny its advisory locks");
		String functions = " EXECUTE ON FUNCTION pg_advisory_xact_lock(bigint), pg_advisory_xact_lock_shared(bigint) ";
		server.execute("CREATE ROLE teller LOGIN", "GRANT ALL ON account TO teller");
		try (Instance teller = new Instance(server.url(), "spring.datasource.hikari.username=teller")) {
			// The function is revoked between the first query and the commit.
			teller.lock().run(() -> teller.deposit(() -> server.execute("REVOKE" + functions + "FROM PUBLIC")));
			teller.lock().run(() -> teller.deposit(NOTHING));
		}
		finally {
			server.execute("GRANT" + functions + "TO PUBLIC");
		}
		assertThat(balance()).isEqualTo(2);
		assertThat(output.getAll().lines()).filteredOn((line) -> line.contains("A delayed commit")).hasSize(1);
	}

	@Test
	void lockTimeoutOnFenceRowIsRetryable() throws SQLException {
		assumeTrue(this.postgres, "lock_timeout is specific to PostgreSQL");
		try (Instance fenced = new Instance(server.url(), "dlock.fence.table=dlock_fence",
				"spring.datasource.hikari.connection-init-sql=SET lock_timeout = 100");
				Connection abandoned = server.connect();
				Statement statement = abandoned.createStatement()) {
			fenced.lock().run(() -> fenced.deposit(NOTHING));
			abandoned.setAutoCommit(false);
			statement.execute("SELECT * FROM dlock_fence FOR UPDATE");
			assertThatExceptionOfType(StaleLockException.class)
				.isThrownBy(() -> fenced.lock().run(() -> fenced.deposit(NOTHING)));
		}
		assertThat(balance()).isOne();
	}

	private static EntityManagerFactory createEntityManagerFactory(String connectionHandlingMode) {
		LocalContainerEntityManagerFactoryBean factory = new LocalContainerEntityManagerFactoryBean();
		factory.setDataSource(first.context.getBean(DataSource.class));
		factory.setManagedTypes(PersistenceManagedTypes.of());
		factory.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
		factory.setJpaPropertyMap(Map.of("hibernate.connection.handling_mode", connectionHandlingMode));
		factory.afterPropertiesSet();
		return factory.getObject();
	}

	private static JpaTransactionManager createManager(EntityManagerFactory entityManagers) {
		JpaTransactionManager manager = new JpaTransactionManager(entityManagers);
		first.context.getBean(SpringTransactionBinding.class).register(manager, "manager");
		return manager;
	}

	private void assertWaitsForCommit(LockedRunnable<Exception> earlier, Instance instance, Runnable later) {
		assertWaitsForCommit(earlier, instance, later, NOTHING);
	}

	/** Delays the earlier commit until the later holder is blocked in the database. */
	private void assertWaitsForCommit(LockedRunnable<Exception> earlier, Instance instance, Runnable later,
			Runnable whileWaiting) {
		AtomicReference<CompletableFuture<Void>> successor = new AtomicReference<>();
		AtomicBoolean verified = new AtomicBoolean();
		instance.atNextCommit(() -> {
			redis.deleteLock(KEY);
			successor.set(async(later));
			async(() -> await().until(() -> waitingSessionCount() > 0)).join();
			whileWaiting.run();
			verified.set(true);
		});
		// A renewal may have noticed the deletion during the commit.
		assertThat(catchThrowable(earlier::run)).satisfiesAnyOf((failure) -> assertThat(failure).isNull(),
				(failure) -> assertThat(failure).isInstanceOf(LockLostException.class));
		successor.get().join();
		assertThat(verified).isTrue();
		assertThat(balance()).isEqualTo(2);
	}

	/** Includes waits for a row, which a successor reaches after a stale read. */
	private int waitingSessionCount() {
		return server.queryForInt(this.postgres ? "SELECT count(*) FROM pg_locks WHERE NOT granted"
				: "SELECT count(*) FROM information_schema.processlist WHERE state = 'User lock' OR info LIKE 'UPDATE%'");
	}

	private static int advisoryLockCount() {
		return server.queryForInt("SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'");
	}

	private static int namedLockCount() {
		return lanes().mapToInt((lane) -> server.queryForInt("SELECT NOT IS_FREE_LOCK('" + lane + "')")).sum();
	}

	private static Stream<String> lanes() {
		String name = "dlock " + Long.toHexString(AdvisoryLocks.id("key " + KEY)) + " ";
		return IntStream.range(0, 8).mapToObj((lane) -> name + lane);
	}

	private static void awaitEndOfHeadStart(Lease lease) {
		Duration before = lease.remaining();
		await().until(() -> !lease.isValid() || before.minus(lease.remaining()).abs().toMillis() > 250);
	}

	private static void doNothing() {
	}

	private static int balance() {
		return server.queryForInt("SELECT balance FROM account");
	}

	private static CompletableFuture<Void> async(Runnable task) {
		return CompletableFuture.runAsync(task, ThreadPerTask.EXECUTOR);
	}

	/** A further data source of the first instance, whose statements are rewritten. */
	private static final class FaultyDatabase implements AutoCloseable {

		private final SingleConnectionDataSource dataSource;

		private final JdbcTemplate jdbc;

		private final TransactionTemplate transaction;

		FaultyDatabase(Rewriter rewriter) {
			Connection connection = ThrowingSupplier.of(server::connect).get();
			this.dataSource = new SingleConnectionDataSource((Connection) intercept(connection, rewriter), true);
			this.jdbc = new JdbcTemplate(this.dataSource);
			DataSourceTransactionManager manager = new DataSourceTransactionManager(this.dataSource);
			first.context.getBean(SpringTransactionBinding.class).register(manager, "manager");
			this.transaction = new TransactionTemplate(manager);
			this.transaction.setIsolationLevel(TransactionDefinition.ISOLATION_READ_COMMITTED);
		}

		private static Object intercept(Object target, Rewriter rewriter) {
			ProxyFactory proxy = new ProxyFactory(target);
			proxy.addAdvice((MethodInterceptor) (call) -> {
				Object[] arguments = call.getArguments();
				if (arguments.length > 0 && arguments[0] instanceof String sql) {
					arguments[0] = rewriter.rewrite(sql);
				}
				Object result = call.proceed();
				return (result instanceof Statement) ? intercept(result, rewriter) : result;
			});
			return proxy.getProxy();
		}

		void inTransaction(Runnable work) {
			this.transaction.executeWithoutResult((status) -> work.run());
		}

		@Override
		public void close() {
			this.dataSource.destroy();
		}

		interface Rewriter {

			String rewrite(String sql) throws SQLException;

		}

	}

	private static final class Instance implements AutoCloseable, TransactionExecutionListener {

		private final ConfigurableApplicationContext context;

		private final LockRegistry locks;

		private final JdbcTemplate jdbc;

		private final TransactionTemplate transaction;

		private final AtomicReference<Runnable> atCommit = new AtomicReference<>(NOTHING);

		private final AtomicInteger unrelatedCommits = new AtomicInteger();

		Instance(String url, String... properties) {
			Stream<String> defaults = Stream.of("dlock.store=redis", "dlock.host=127.0.0.1",
					"dlock.port=" + redis.port(), "dlock.ttl=1m", "spring.datasource.url=" + url,
					"spring.datasource.username=dlock", "spring.datasource.hikari.minimum-idle=1",
					"spring.autoconfigure.exclude=");
			this.context = TestApplication
				.builder(TestApplication.Application.class, FencedDataSourceTests.Application.class)
				.run(Stream.concat(defaults, Stream.of(properties)).map("--"::concat).toArray(String[]::new));
			this.locks = this.context.getBean(LockRegistry.class);
			this.jdbc = new JdbcTemplate(this.context.getBean(DataSource.class));
			this.transaction = this.context.getBean(TransactionTemplate.class);
			// MySQL would otherwise keep the snapshot of a query that precedes the lock.
			this.transaction.setIsolationLevel(TransactionDefinition.ISOLATION_READ_COMMITTED);
			this.context.getBean(ConfigurableTransactionManager.class).addListener(this);
		}

		DistributedLock lock() {
			return this.locks.obtain(KEY);
		}

		void inTransaction(Runnable work) {
			this.transaction.executeWithoutResult((status) -> work.run());
		}

		void deposit(Runnable afterRead) {
			inTransaction(() -> {
				int balance = this.jdbc.queryForObject("SELECT balance FROM account", Integer.class);
				afterRead.run();
				this.jdbc.update("UPDATE account SET balance = ?", balance + 1);
			});
		}

		/** Runs an action between dlock's final check and the commit. */
		void atNextCommit(Runnable action) {
			this.atCommit.set(action);
		}

		@Override
		public void beforeCommit(TransactionExecution execution) {
			this.atCommit.getAndSet(NOTHING).run();
		}

		/** Returns the idle timeout and the advisory locks of a pooled connection. */
		String sessionState() {
			if (server.url().startsWith("jdbc:postgresql")) {
				return this.jdbc.queryForObject("SHOW idle_in_transaction_session_timeout", String.class)
						+ advisoryLockState();
			}
			return this.jdbc.queryForList("SHOW VARIABLES LIKE '%timeout'") + this.jdbc.queryForObject(
					"SELECT CONCAT_WS(' ', CONNECTION_ID(), @dlock_wait_timeout)", String.class) + advisoryLockState();
		}

		String advisoryLockState() {
			if (server.url().startsWith("jdbc:postgresql")) {
				return String.valueOf(advisoryLockCount());
			}
			String name = "dlock " + Long.toHexString(AdvisoryLocks.id("key " + KEY)) + " ";
			return this.jdbc.queryForObject("SELECT IS_FREE_LOCK(CONCAT(?, MOD(CONNECTION_ID(), 8)))", String.class,
					name);
		}

		@Override
		public void close() {
			this.context.close();
		}

	}

}
