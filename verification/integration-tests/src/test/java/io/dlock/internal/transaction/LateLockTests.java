package io.dlock.internal.transaction;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;

import javax.sql.DataSource;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LeaseGroup;
import io.dlock.LockOptions;
import io.dlock.LockRegistry;
import io.dlock.StaleLockException;
import io.dlock.annotation.WithLock;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.RedisServer;
import io.dlock.testing.ThreadPerTask;
import io.dlock.testing.application.TestApplication;
import org.aopalliance.intercept.MethodInterceptor;
import org.apache.ibatis.annotations.Select;
import org.apache.ibatis.annotations.Update;
import org.apache.ibatis.session.SqlSessionFactory;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.AfterParameterizedClassInvocation;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.mybatis.spring.SqlSessionFactoryBean;
import org.mybatis.spring.SqlSessionTemplate;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.aop.support.AopUtils;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.dao.DataAccessException;
import org.springframework.dao.DataAccessResourceFailureException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

/**
 * Tests for a lock that is acquired after its transaction has read, on the databases
 * whose default isolation level is {@code REPEATABLE_READ}.
 */
@Tag("slow")
@ParameterizedClass(name = "{0}")
@ValueSource(strings = { "mariadb", "mysql" })
@EnabledIf(value = "io.dlock.testing.RedisServer#isInstalled", disabledReason = RedisServer.NOT_INSTALLED)
@ExtendWith(OutputCaptureExtension.class)
class LateLockTests {

	private static RedisServer redis;

	private static DatabaseServer server;

	private static ConfigurableApplicationContext defaultContext;

	private ConfigurableApplicationContext context = defaultContext;

	@Parameter
	String database;

	@BeforeParameterizedClassInvocation
	static void startServer(String database) {
		server = DatabaseServer.start(database);
		server.execute("CREATE TABLE account (balance INT)", "INSERT INTO account VALUES (0)");
		redis = RedisServer.start();
		defaultContext = start("spring.datasource.hikari.minimum-idle=1");
	}

	private static ConfigurableApplicationContext start(String... properties) {
		return TestApplication
			.builder(TestApplication.Application.class, FencedDataSourceTests.Application.class, Teller.class)
			.properties("dlock.store=redis", "dlock.port=" + redis.port(), "spring.datasource.url=" + server.url(),
					"spring.datasource.username=dlock")
			.run(Stream.concat(Stream.of("spring.autoconfigure.exclude="), Stream.of(properties))
				.map("--"::concat)
				.toArray(String[]::new));
	}

	@AfterParameterizedClassInvocation
	static void stopServer() {
		if (defaultContext != null) {
			defaultContext.close();
			server.close();
			redis.close();
			defaultContext = null;
		}
	}

	@BeforeEach
	void clearAccount() {
		server.execute("UPDATE account SET balance = 0");
	}

	@Test
	void lockAfterReadIsRejected() {
		assertThatIllegalStateException()
			.isThrownBy(() -> afterStaleRead(transaction(), () -> teller().run(this::deposit)))
			.withMessageContainingAll("'account'", "outermost", "READ_COMMITTED", "transaction-isolation",
					"accepts the snapshot", "repeat under the lock")
			.withNoCause();
		assertThat(balance()).isEqualTo(100);
	}

	@Test
	void caughtRejectionFailsTransaction() {
		assertThatIllegalStateException().isThrownBy(() -> transaction().executeWithoutResult((status) -> {
			deposit();
			assertThatIllegalStateException().isThrownBy(() -> teller().run(this::deposit));
		})).withMessageContaining("already executed");
		assertThat(balance()).isZero();
	}

	@Test
	void unlockInFinallyBlockDoesNotHideRejection() {
		DistributedLock lock = lock("account");
		assertThatIllegalStateException().isThrownBy(() -> afterStaleRead(transaction(), () -> {
			try {
				lock.lock();
			}
			finally {
				lock.unlock();
			}
		})).withMessageContaining("already executed");
		assertThatExceptionOfType(IllegalMonitorStateException.class).isThrownBy(lock::unlock);
	}

	@Test
	void lockInTimeIsCheckedWithOneRequest() {
		List<String> requests = new ArrayList<>();
		TransactionTemplate transaction = observedTransaction(requests::add);
		transaction.executeWithoutResult((status) -> lock("account").run(this::read));
		transaction.executeWithoutResult((status) -> {
			requests.clear();
			lock("account")
				.run(() -> assertThat(requests).filteredOn((sql) -> !sql.contains("IS_FREE_LOCK")).hasSize(1));
		});
	}

	/** Simulates Druid's firewall. */
	@Test
	void lateLockIsRejectedIfSetTransactionIsDenied() {
		TransactionTemplate transaction = observedTransaction(deny("SET TRANSACTION"));
		assertThatIllegalStateException().isThrownBy(() -> transaction.executeWithoutResult((status) -> {
			new JdbcTemplate(dataSource(transaction)).execute("SELECT * FROM account");
			lock("account").run(this::read);
		})).withMessageContaining("already executed");
	}

	@Test
	void lockIsRejectedIfItCannotBeChecked() {
		TransactionTemplate transaction = observedTransaction(deny("SET"));
		assertThatIllegalStateException()
			.isThrownBy(() -> transaction.executeWithoutResult((status) -> lock("account").run(this::read)))
			.withMessageContaining("sql injection violation");
	}

	/** Drivers and pools would log each error. */
	@Test
	void poolAtReadCommittedIsCheckedOnce() {
		List<String> requests = new ArrayList<>();
		List<String> beforeCommits = new ArrayList<>();
		try (ConfigurableApplicationContext started = start(
				"spring.datasource.hikari.transaction-isolation=TRANSACTION_READ_COMMITTED")) {
			this.context = started;
			TransactionTemplate transaction = observedTransaction(requests::add);
			for (int i = 0; i < 3; i++) {
				transaction.executeWithoutResult((status) -> {
					requests.clear();
					new JdbcTemplate(dataSource(transaction)).execute("SELECT * FROM account");
					lock("account").run(this::read);
					beforeCommits.addAll(requests);
				});
			}
		}
		assertThat(beforeCommits).filteredOn((sql) -> sql.contains("_read_only =")).hasSize(1);
	}

	@Test
	void releaseOfManyLocksTakesOneCheck() {
		List<String> requests = new ArrayList<>();
		observedTransaction(requests::add).executeWithoutResult((_) -> {
			List.of("a", "b", "c").forEach((key) -> lock(key).run(Thread::onSpinWait));
			requests.clear();
		});
		assertThat(requests).filteredOn((sql) -> sql.contains("_read_only =")).hasSize(1);
	}

	@Test
	void lockThatPrecedesTransactionTakesNoCheck() throws InterruptedException {
		List<String> requests = new ArrayList<>();
		try (Lease _ = lock("account").acquire()) {
			observedTransaction(requests::add).executeWithoutResult((_) -> requests.clear());
		}
		assertThat(requests).noneMatch((sql) -> sql.contains("_read_only ="));
	}

	@Test
	void readOnlyPoolStaysReadOnly() {
		try (ConfigurableApplicationContext started = start(
				"spring.datasource.hikari.connection-init-sql=SET SESSION TRANSACTION READ ONLY")) {
			this.context = started;
			assertThatExceptionOfType(DataAccessException.class)
				.isThrownBy(() -> transaction().executeWithoutResult((status) -> teller().run(this::deposit)));
		}
		assertThat(balance()).isZero();
	}

	@Test
	void logPolicyReportsEachSiteOnce(CapturedOutput output) {
		try (ConfigurableApplicationContext started = start("dlock.fence.late-locks=log")) {
			this.context = started;
			for (int i = 0; i < 3; i++) {
				List<String> keys = List.of("shop:order:e" + i + "-f", "shop:user:" + "abc".charAt(i));
				TransactionTemplate transaction = transaction();
				transaction.setName((i == 0) ? "pay" : "refund");
				transaction.executeWithoutResult((status) -> {
					deposit();
					keys.forEach((key) -> lock(key).run(this::deposit));
				});
			}
		}
		assertThat(balance()).isEqualTo(9);
		assertThat(output.getAll().lines()).filteredOn((line) -> line.contains("Accepted a late lock")).hasSize(4);
	}

	@Test
	void secondLockAfterReadIsRejectedBeforeItWaits() {
		try (Lease held = lock("second").acquireAsync().join()) {
			assertThatIllegalStateException().isThrownBy(() -> teller().run(() -> {
				deposit();
				lock("second").run(this::deposit);
			})).withMessageContaining("'second'");
			assertThat(held.isValid()).isTrue();
		}
		assertThat(balance()).isZero();
	}

	@Test
	void leaseThatAnotherThreadAcquiresAfterReadIsRejected() {
		assertThatIllegalStateException().isThrownBy(() -> afterStaleRead(transaction(), () -> {
			try (Lease lease = lock("account").acquireAsync().join()) {
				lease.run(this::deposit);
			}
		}));
		assertThat(balance()).isEqualTo(100);
	}

	@ParameterizedTest
	@ValueSource(
			ints = { TransactionDefinition.ISOLATION_READ_COMMITTED, TransactionDefinition.ISOLATION_REPEATABLE_READ })
	void declaredIsolationLevelIsAccepted(int level) {
		TransactionTemplate declared = transaction();
		declared.setIsolationLevel(level);
		afterStaleRead(declared, () -> teller().run(() -> jdbc().update("UPDATE account SET balance = balance + 1")));
		assertThat(balance()).isEqualTo(101);
	}

	@ParameterizedTest
	@ValueSource(strings = { "dlock.store=jdbc", "dlock.fence.table=dlock_fence" })
	void fenceTableHasSameRule(String table) {
		Runnable increment = () -> teller().run(() -> jdbc().update("UPDATE account SET balance = balance + 1"));
		try (ConfigurableApplicationContext started = start(table)) {
			this.context = started;
			increment.run(); // The tables must be older than a snapshot.
			clearAccount();
			assertThatIllegalStateException().isThrownBy(() -> transaction().executeWithoutResult((_) -> {
				deposit();
				assertThatIllegalStateException().isThrownBy(increment::run);
			})).withMessageContaining("already executed");
			TransactionTemplate declared = transaction();
			declared.setIsolationLevel(TransactionDefinition.ISOLATION_REPEATABLE_READ);
			afterStaleRead(declared, increment);
		}
		try (ConfigurableApplicationContext started = start(table, "dlock.fence.late-locks=log")) {
			this.context = started;
			afterStaleRead(transaction(), increment);
		}
		assertThat(balance()).isEqualTo(202);
	}

	/** No check has seen the outer transaction, so only the table can reject it. */
	@Test
	void fenceTableRejectsStaleSnapshotIfInnerScopeHasLocked() {
		try (ConfigurableApplicationContext started = start("dlock.store=jdbc")) {
			this.context = started;
			teller().run(this::read);
			TransactionTemplate inner = transaction();
			inner.setPropagationBehavior(TransactionDefinition.PROPAGATION_NOT_SUPPORTED);
			assertThatExceptionOfType(StaleLockException.class).isThrownBy(() -> afterStaleRead(transaction(), () -> {
				inner.executeWithoutResult((_) -> lock("account").lock());
				deposit();
				lock("account").unlock();
			}));
		}
		assertThat(balance()).isEqualTo(100);
	}

	@Test
	void listenerCanLockAfterConnectionOfEndedTransactionHasClosed() {
		transaction().executeWithoutResult((_) -> {
			long session = jdbc().queryForObject("SELECT CONNECTION_ID()", Long.class);
			Position.AFTER_COMPLETION.run(() -> {
				server.execute("KILL " + session);
				lock("account").run(() -> teller().runInNewTransaction(this::deposit));
			});
		});
		assertThat(balance()).isOne();
	}

	/** The inner transaction of another manager determines the thread's settings. */
	@Test
	void settingsOfJoinedTransactionApply() {
		TransactionTemplate other = new TransactionTemplate(
				new DataSourceTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:")));
		this.context.getBean(SpringTransactionBinding.class)
			.register((DataSourceTransactionManager) other.getTransactionManager(), "other");
		Runnable increment = () -> other
			.executeWithoutResult((_) -> teller().run(() -> jdbc().update("UPDATE account SET balance = balance + 1")));
		TransactionTemplate declared = transaction();
		declared.setIsolationLevel(TransactionDefinition.ISOLATION_REPEATABLE_READ);
		afterStaleRead(declared, increment);
		other.setReadOnly(true);
		assertThatIllegalStateException().isThrownBy(() -> afterStaleRead(transaction(), increment));
		assertThat(balance()).isEqualTo(201);
	}

	/** Simulates a driver that reconnects, and thereby discards the transaction. */
	@ParameterizedTest
	@CsvSource({ "08S02, dlock.fence.late-locks=log",
			"25S03, spring.datasource.hikari.transaction-isolation=TRANSACTION_READ_COMMITTED" })
	void failedConnectionIsReportedWhateverThePolicy(String state, String property) {
		try (ConfigurableApplicationContext started = start(property)) {
			this.context = started;
			TransactionTemplate transaction = observedTransaction((sql) -> {
				if (sql.contains("_read_only =")) {
					throw new SQLException("Reconnected", state);
				}
			});
			Runnable lock = () -> lock("account").run(Thread::onSpinWait);
			assertThatExceptionOfType(DataAccessResourceFailureException.class)
				.isThrownBy(() -> transaction.executeWithoutResult((_) -> {
					new JdbcTemplate(dataSource(transaction)).update("UPDATE account SET balance = 1");
					assertThatExceptionOfType(DataAccessResourceFailureException.class).isThrownBy(lock::run);
				}));
			assertThatExceptionOfType(DataAccessResourceFailureException.class)
				.isThrownBy(() -> transaction.executeWithoutResult((_) -> Position.AFTER_COMMIT.run(lock)));
			assertThat(balance()).isZero();
			assertThat(locks().holder("account")).isEmpty();
		}
	}

	@Test
	void failedProbeForWritesOfCallbackIsReportedAndReleasesLocks(CapturedOutput output) {
		AtomicBoolean failing = new AtomicBoolean();
		observedTransaction((_) -> {
			if (failing.get()) {
				throw new SQLException("Reconnected", "08S02");
			}
		}).executeWithoutResult((_) -> {
			List.of("a", "b").forEach((key) -> lock(key).run(Thread::onSpinWait));
			failing.set(true);
		});
		assertThat(output).contains("the writes of callbacks are lost");
		assertThat(List.of("a", "b")).allSatisfy((key) -> assertThat(locks().holder(key)).isEmpty());
	}

	@Test
	void poolAtReadCommittedIsAccepted() {
		try (ConfigurableApplicationContext started = start(
				"spring.datasource.hikari.transaction-isolation=TRANSACTION_READ_COMMITTED")) {
			this.context = started;
			transaction().executeWithoutResult((status) -> {
				deposit();
				teller().run(this::deposit);
			});
		}
		assertThat(balance()).isEqualTo(2);
	}

	@Test
	void locksAtStartAndReentrantCallsAreAccepted() throws InterruptedException {
		PlatformTransactionManager manager = transaction().getTransactionManager();
		var transaction = manager.getTransaction(null);
		try (LeaseGroup leases = locks().acquireAll(Duration.ofSeconds(10), "account", "second")) {
			leases.run(this::deposit);
			teller().run(this::deposit);
		}
		finally {
			manager.commit(transaction);
		}
		try (Lease lease = lock("account").acquire()) {
			transaction().executeWithoutResult((status) -> {
				deposit();
				lease.run(this::deposit);
			});
		}
		assertThat(balance()).isEqualTo(4);
	}

	@Test
	void lockThatDoesNotProtectTransactionIsAccepted() {
		afterStaleRead(transaction(), () -> {
			teller().runInNewTransaction(this::deposit);
			locks().obtain("mail", LockOptions.defaults().withUntilCommit(false)).run(this::read);
			locks().obtainSemaphore("printer", 2).run(this::read);
		});
		assertThat(balance()).isEqualTo(101);
	}

	@Test
	void readOnlyAndTestTransactionsAreAccepted() {
		TransactionTemplate readOnly = transaction();
		readOnly.setReadOnly(true);
		afterStaleRead(readOnly, () -> teller().run(this::read));
		TransactionTemplate test = transaction();
		test.setName("test");
		this.context.getBean(SpringTransactionBinding.class).exclude("test");
		test.executeWithoutResult((status) -> {
			deposit();
			teller().run(this::deposit);
		});
		assertThat(balance()).isEqualTo(102);
	}

	@Test
	void lockClearsCacheOfMyBatis() throws Exception {
		SqlSessionFactoryBean builder = new SqlSessionFactoryBean();
		builder.setDataSource(this.context.getBean(DataSource.class));
		SqlSessionFactory sessions = builder.getObject();
		sessions.getConfiguration().addMapper(Accounts.class);
		Accounts accounts = new SqlSessionTemplate(sessions).getMapper(Accounts.class);
		TransactionTemplate readCommitted = transaction();
		readCommitted.setIsolationLevel(TransactionDefinition.ISOLATION_READ_COMMITTED);
		readCommitted.executeWithoutResult((status) -> {
			assertThat(accounts.balance()).isZero();
			server.execute("UPDATE account SET balance = 100");
			teller().run(() -> accounts.update(accounts.balance() + 1));
		});
		assertThat(balance()).isEqualTo(101);
	}

	/** Another holder deposits 100 between the transaction's first query and the work. */
	private void afterStaleRead(TransactionTemplate transaction, Runnable work) {
		transaction.executeWithoutResult((status) -> {
			read();
			CompletableFuture
				.runAsync(() -> teller().run(() -> jdbc().update("UPDATE account SET balance = balance + 100")),
						ThreadPerTask.EXECUTOR)
				.join();
			work.run();
		});
	}

	private static Observer deny(String prefix) {
		return (sql) -> {
			if (sql.startsWith(prefix)) {
				throw new SQLException("sql injection violation");
			}
		};
	}

	/** Reports each statement, and each call for which a driver may send one. */
	private TransactionTemplate observedTransaction(Observer observer) {
		DataSourceTransactionManager manager = new DataSourceTransactionManager(
				observe(this.context.getBean(DataSource.class), DataSource.class, observer));
		this.context.getBean(SpringTransactionBinding.class).register(manager, "manager");
		return new TransactionTemplate(manager);
	}

	private static <T> T observe(T target, Class<T> type, Observer observer) {
		return type.cast(ProxyFactory.getProxy(type, (MethodInterceptor) (call) -> {
			String name = call.getMethod().getName();
			if (name.startsWith("execute") || name.equals("getTransactionIsolation") || name.equals("isReadOnly")) {
				observer.accept(name.startsWith("execute") ? (String) call.getArguments()[0] : name);
			}
			return switch (AopUtils.invokeJoinpointUsingReflection(target, call.getMethod(), call.getArguments())) {
				case Connection connection when name.equals("getConnection") ->
					observe(connection, Connection.class, observer);
				case Statement statement when name.equals("createStatement") ->
					observe(statement, Statement.class, observer);
				case null -> null;
				case Object result -> result;
			};
		}));
	}

	private static DataSource dataSource(TransactionTemplate transaction) {
		return ((DataSourceTransactionManager) transaction.getTransactionManager()).getDataSource();
	}

	private int read() {
		return jdbc().queryForObject("SELECT balance FROM account", Integer.class);
	}

	private void deposit() {
		jdbc().update("UPDATE account SET balance = ?", read() + 1);
	}

	private static int balance() {
		return server.queryForInt("SELECT balance FROM account");
	}

	private TransactionTemplate transaction() {
		return new TransactionTemplate(this.context.getBean(PlatformTransactionManager.class));
	}

	private JdbcTemplate jdbc() {
		return new JdbcTemplate(this.context.getBean(DataSource.class));
	}

	private LockRegistry locks() {
		return this.context.getBean(LockRegistry.class);
	}

	private DistributedLock lock(String key) {
		return locks().obtain(key);
	}

	private Teller teller() {
		return this.context.getBean(Teller.class);
	}

	private interface Observer {

		void accept(String request) throws SQLException;

	}

	static class Teller {

		@WithLock("account")
		@Transactional
		void run(Runnable work) {
			work.run();
		}

		@WithLock("account")
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		void runInNewTransaction(Runnable work) {
			work.run();
		}

	}

	interface Accounts {

		@Select("SELECT balance FROM account")
		int balance();

		@Update("UPDATE account SET balance = #{balance}")
		void update(int balance);

	}

}
