package io.dlock.internal.transaction;

import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.stream.Stream;

import javax.sql.DataSource;

import io.dlock.DistributedLock;
import io.dlock.LockRegistry;
import io.dlock.StaleLockException;
import io.dlock.context.CurrentLock;
import io.dlock.testing.RedisServer;
import io.dlock.testing.application.TestApplication;
import jakarta.transaction.Status;
import jakarta.transaction.UserTransaction;
import org.hibernate.context.spi.CurrentTenantIdentifierResolver;
import org.hibernate.engine.jdbc.connections.spi.AbstractDataSourceBasedMultiTenantConnectionProviderImpl;
import org.hibernate.jpa.HibernatePersistenceProvider;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.jdbc.datasource.lookup.IsolationLevelDataSourceRouter;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.jta.JtaTransactionManager;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.DefaultTransactionStatus;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.mockito.BDDMockito.given;
import static org.mockito.BDDMockito.then;
import static org.mockito.Mockito.clearInvocations;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.never;
import static org.mockito.Mockito.spy;

/**
 * Tests for the warning about unfenced commits, and for the remedies in
 * {@code docs/operations/troubleshooting.md}.
 */
@Tag("slow")
@EnabledIf(value = "io.dlock.testing.RedisServer#isAvailable", disabledReason = RedisServer.NOT_AVAILABLE)
@ExtendWith(OutputCaptureExtension.class)
class UnfencedCommitWarningTests {

	/** H2 has no advisory locks, and dlock would regard it as the database of a test. */
	private static final String TABLE_ONLY = " dlock.fence.advisory-locks=false";

	private static final String JDBC = "dlock.store=jdbc" + TABLE_ONLY;

	private static final String FENCE_TABLE = "dlock.fence.table=dlock_fence";

	private static final String REDIS = "dlock.store=redis " + FENCE_TABLE + TABLE_ONLY;

	@AutoClose
	private static final RedisServer redis = RedisServer.start();

	private final DataSource main = database();

	private final DataSource other = database();

	@AutoClose
	private GenericApplicationContext context = new GenericApplicationContext();

	private CapturedOutput output;

	@BeforeEach
	void captureOutput(CapturedOutput output) {
		this.output = output;
	}

	@Test
	void warningIsLoggedOncePerManagerAndCommitProceeds() {
		start(this.main, JDBC);
		JdbcTemplate archive = new JdbcTemplate(this.other);
		archive.execute("CREATE TABLE entry (amount INT)");
		for (String name : List.of("first", "second")) {
			TransactionTemplate transaction = transaction(name, new JdbcTransactionManager(this.other));
			transaction.setName("Orders.archive");
			commit(transaction, () -> archive.update("INSERT INTO entry VALUES (1)"));
			transaction.setName("Orders.restore");
			commit(transaction, () -> archive.update("INSERT INTO entry VALUES (2)"));
		}
		assertThat(archive.queryForList("SELECT * FROM entry")).hasSize(4);
		assertThat(warnings()).satisfiesExactly(
				(warning) -> assertThat(warning).contains("WARN", "'first'", "'Orders.archive'", "'work'",
						"dlock.fence.data-sources", "JpaVendorAdapter", "logging.level.io.dlock.unfenced.first"),
				(warning) -> assertThat(warning).contains("'second'"));
	}

	@Test
	void warningCanBeSilencedForOneManager() {
		start(this.main, JDBC, "logging.level.io.dlock.unfenced.archiveManager=off");
		commit(transaction("archiveManager", new JdbcTransactionManager(this.other)));
		assertThat(warnings()).isEmpty();
		assertWarns(new JdbcTransactionManager(this.other));
	}

	@Test
	void lockAcquiredInsideTransactionWarns() {
		start(this.main, JDBC);
		transaction(new JdbcTransactionManager(this.other)).execute((status) -> lock().call(() -> "done"));
		assertThat(warnings()).hasSize(1);
	}

	/** The fence finds a connection, but it belongs to the outer transaction. */
	@Test
	void unfencedTransactionInsideFencedOneWarns() {
		start(this.main, JDBC);
		commit(transaction(new JdbcTransactionManager(this.main)), () -> assertWarns(jpa(this::useTenants)));
	}

	@Test
	void jtaTransactionWarns() throws Exception {
		start(this.main, "dlock.store=redis");
		UserTransaction jta = mock(UserTransaction.class);
		given(jta.getStatus()).willReturn(Status.STATUS_NO_TRANSACTION, Status.STATUS_ACTIVE);
		assertWarns(new JtaTransactionManager(jta));
		then(jta).should().commit();
	}

	@Test
	void checkDoesNotObtainConnection() throws SQLException {
		start(this.main, JDBC);
		DataSource observed = spy(this.other);
		JpaTransactionManager manager = jpa((factory) -> {
			factory.setDataSource(observed);
			// Hibernate then connects only when it executes a statement.
			factory.setJpaPropertyMap(Map.of("hibernate.connection.provider_disables_autocommit", true));
		});
		clearInvocations(observed);
		assertWarns(manager);
		then(observed).should(never()).getConnection();
	}

	// Remedies

	@ParameterizedTest
	@ValueSource(strings = { JDBC, REDIS })
	void factoryWarnsUntilItHasVendorAdapter(String store) {
		start(this.main, store);
		assertWarns(jpa((factory) -> {
			factory.setDataSource(this.main);
			factory.setJpaVendorAdapter(null);
			factory.setPersistenceProviderClass(HibernatePersistenceProvider.class);
		}));
		assertFenced(jpa((factory) -> factory.setDataSource(this.main)), this.main);
	}

	@ParameterizedTest
	@ValueSource(strings = { JDBC, REDIS })
	void multiTenantFactoryWarnsUntilItHasDataSource(String store) {
		start(this.main, store);
		assertWarns(jpa(this::useTenants));
		assertFenced(jpa((factory) -> {
			useTenants(factory);
			factory.setDataSource(this.main);
		}), this.main);
	}

	@ParameterizedTest
	@ValueSource(strings = { JDBC, REDIS })
	void wrapperWarnsUntilItIsPrimaryBean(String store) {
		DataSource wrapper = new DelegatingDataSource(this.main);
		start(this.main, store);
		assertWarns(jpa((factory) -> factory.setDataSource(wrapper)));
		start(wrapper, store);
		assertFenced(jpa((factory) -> factory.setDataSource(wrapper)), this.main);
	}

	@ParameterizedTest
	@ValueSource(strings = { JDBC, REDIS })
	void dataSourceWarnsUntilItIsListed(String store) {
		DataSource wrapper = new DelegatingDataSource(this.main);
		start(wrapper, store);
		assertWarns(new JdbcTransactionManager(this.main));
		assertWarns(new JdbcTransactionManager(this.other));
		start(wrapper, store, FENCE_TABLE, "dlock.fence.data-sources=primary,main,other");
		for (DataSource dataSource : List.of(wrapper, this.main, this.other)) {
			assertFenced(new JdbcTransactionManager(dataSource), dataSource);
		}
	}

	@Test
	void otherTargetOfRouterWarnsUntilFenceTableIsSet() {
		IsolationLevelDataSourceRouter router = new IsolationLevelDataSourceRouter();
		router.setTargetDataSources(Map.of("ISOLATION_SERIALIZABLE", this.main));
		router.setDefaultTargetDataSource(this.other);
		start(router, JDBC, "dlock.jdbc.data-source=main");
		assertWarns(new JdbcTransactionManager(router));
		start(router, JDBC, "dlock.jdbc.data-source=main", FENCE_TABLE);
		assertFenced(new JdbcTransactionManager(router), this.other);
	}

	// No warning

	@ParameterizedTest
	@ValueSource(strings = { "dlock.store=redis", "dlock.store=memory " + FENCE_TABLE })
	void commitWithoutFencingDoesNotWarn(String store) {
		start(this.main, store);
		commit(transaction(new JdbcTransactionManager(this.other)));
		assertThat(warnings()).isEmpty();
		assertThat(this.output).doesNotContain("A delayed commit");
	}

	@Test
	void onlyWritableCommitUnderLockWarns() {
		start(this.main, JDBC);
		TransactionTemplate transaction = transaction(new JdbcTransactionManager(this.other));
		transaction.execute((status) -> "no lock");
		this.context.getBean(LockRegistry.class)
			.obtainSemaphore("load", 1)
			.run(() -> transaction.execute((status) -> "permit"));
		lock().run(() -> transaction.executeWithoutResult(TransactionStatus::setRollbackOnly));
		assertThatExceptionOfType(StaleLockException.class).isThrownBy(() -> commit(transaction,
				() -> CurrentLock.lease().reportStaleToken(CurrentLock.lease().fencingToken() + 1)));
		transaction.setReadOnly(true);
		commit(transaction);
		assertThat(warnings()).isEmpty();
		transaction.setReadOnly(false);
		commit(transaction);
		assertThat(warnings()).hasSize(1);
	}

	@Test
	void otherKindOfManagerDoesNotWarn() {
		start(this.main, JDBC);
		commit(transaction(new BrokerTransactionManager()));
		assertThat(warnings()).isEmpty();
	}

	@Test
	void lazyTransactionWarnsOnlyIfItFetchesConnection() {
		DataSource fenced = new DelegatingDataSource(new LazyConnectionDataSourceProxy(this.main));
		DataSource unfenced = new LazyConnectionDataSourceProxy(this.other);
		start(fenced, JDBC);
		commit(transaction(new JdbcTransactionManager(fenced)));
		commit(transaction(jpa((factory) -> factory.setDataSource(unfenced))));
		TransactionTemplate transaction = transaction(new JdbcTransactionManager(unfenced));
		commit(transaction);
		assertThat(warnings()).isEmpty();
		commit(transaction, () -> new JdbcTemplate(unfenced).execute("SELECT 1"));
		assertThat(warnings()).hasSize(1);
	}

	@ParameterizedTest
	@ValueSource(strings = { JDBC, REDIS })
	void autoConfiguredManagerDoesNotWarn(String store) {
		this.context = (GenericApplicationContext) TestApplication
			.builder(TestApplication.Application.class, FencedDataSourceTests.Application.class)
			.run(arguments(store, "spring.autoconfigure.exclude="));
		commit(this.context.getBean(TransactionTemplate.class));
		assertThat(warnings()).isEmpty();
	}

	private void assertWarns(PlatformTransactionManager manager) {
		String name = UUID.randomUUID().toString();
		commit(transaction(name, manager));
		assertThat(warnings()).filteredOn((warning) -> warning.contains(name)).hasSize(1);
	}

	/** Asserts that a commit is quiet, and is rejected after that of another holder. */
	private void assertFenced(PlatformTransactionManager manager, DataSource database) {
		List<String> earlierWarnings = warnings();
		TransactionTemplate transaction = transaction(manager);
		commit(transaction);
		// The wrapper keeps this statement out of the transaction.
		JdbcTemplate otherHolder = new JdbcTemplate(new DelegatingDataSource(database));
		assertThatExceptionOfType(StaleLockException.class).isThrownBy(() -> commit(transaction,
				() -> otherHolder.update("UPDATE dlock_fence SET token = 1, version = version + 1")));
		assertThat(warnings()).isEqualTo(earlierWarnings);
	}

	private List<String> warnings() {
		return this.output.getAll().lines().filter((line) -> line.contains("not fenced")).toList();
	}

	private void commit(TransactionTemplate transaction) {
		commit(transaction, () -> {
		});
	}

	private void commit(TransactionTemplate transaction, Runnable work) {
		lock().run(() -> transaction.executeWithoutResult((status) -> work.run()));
	}

	private DistributedLock lock() {
		return this.context.getBean(LockRegistry.class).obtain("work");
	}

	private TransactionTemplate transaction(PlatformTransactionManager manager) {
		return transaction(UUID.randomUUID().toString(), manager);
	}

	private TransactionTemplate transaction(String beanName, PlatformTransactionManager manager) {
		this.context.registerBean(beanName, PlatformTransactionManager.class, () -> manager);
		return new TransactionTemplate(this.context.getBean(beanName, PlatformTransactionManager.class));
	}

	private JpaTransactionManager jpa(Consumer<LocalContainerEntityManagerFactoryBean> customizer) {
		LocalContainerEntityManagerFactoryBean factory = new LocalContainerEntityManagerFactoryBean();
		factory.setManagedTypes(PersistenceManagedTypes.of());
		factory.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
		customizer.accept(factory);
		factory.afterPropertiesSet();
		this.context.getDefaultListableBeanFactory().registerDisposableBean(UUID.randomUUID().toString(), factory);
		return new JpaTransactionManager(factory.getObject());
	}

	private void useTenants(LocalContainerEntityManagerFactoryBean factory) {
		SingleTenant tenant = new SingleTenant(this.main);
		factory.setJpaPropertyMap(Map.of("hibernate.multi_tenant_connection_provider", tenant,
				"hibernate.tenant_identifier_resolver", tenant));
	}

	private void start(DataSource primary, String... properties) {
		this.context.close();
		TestApplication.builder(TestApplication.Application.class).initializers((starting) -> {
			this.context = (GenericApplicationContext) starting;
			this.context.registerBean("main", DataSource.class, () -> this.main);
			this.context.registerBean("other", DataSource.class, () -> this.other);
			this.context.registerBean("primary", DataSource.class, () -> primary,
					(definition) -> definition.setPrimary(true));
		}).run(arguments(properties));
	}

	private static String[] arguments(String... properties) {
		return Stream.of(("dlock.port=" + redis.port() + " " + String.join(" ", properties)).split(" "))
			.distinct()
			.map((property) -> "--" + property)
			.toArray(String[]::new);
	}

	private static DataSource database() {
		return new DriverManagerDataSource("jdbc:h2:mem:" + UUID.randomUUID() + ";DB_CLOSE_DELAY=-1");
	}

	@SuppressWarnings("serial") // Never serialized.
	private static final class SingleTenant extends AbstractDataSourceBasedMultiTenantConnectionProviderImpl<String>
			implements CurrentTenantIdentifierResolver<String> {

		private final DataSource dataSource;

		SingleTenant(DataSource dataSource) {
			this.dataSource = dataSource;
		}

		@Override
		protected DataSource selectAnyDataSource() {
			return this.dataSource;
		}

		@Override
		protected DataSource selectDataSource(String tenant) {
			return this.dataSource;
		}

		@Override
		public String resolveCurrentTenantIdentifier() {
			return "north";
		}

		@Override
		public boolean validateExistingCurrentSessions() {
			return false;
		}

	}

	@SuppressWarnings("serial") // Never serialized.
	private static final class BrokerTransactionManager extends AbstractPlatformTransactionManager {

		@Override
		protected Object doGetTransaction() {
			return new Object();
		}

		@Override
		protected void doBegin(Object transaction, TransactionDefinition definition) {
		}

		@Override
		protected void doCommit(DefaultTransactionStatus status) {
		}

		@Override
		protected void doRollback(DefaultTransactionStatus status) {
		}

	}

}
