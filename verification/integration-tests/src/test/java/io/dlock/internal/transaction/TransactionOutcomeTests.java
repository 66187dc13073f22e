package io.dlock.internal.transaction;

import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

import io.dlock.LockException;
import io.dlock.LockLostException;
import io.dlock.StaleLockException;
import io.dlock.internal.sql.RowId;
import io.dlock.internal.transaction.TransactionalApplication.Booking;
import io.dlock.internal.transaction.TransactionalApplication.Manager;
import io.dlock.internal.transaction.TransactionalApplication.Service;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.SchemaScripts;
import io.dlock.testing.ThreadPerTask;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.transaction.Status;
import jakarta.transaction.Synchronization;
import org.aopalliance.intercept.MethodInterceptor;
import org.hibernate.engine.spi.SessionImplementor;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.dao.DataAccessResourceFailureException;
import org.springframework.dao.OptimisticLockingFailureException;
import org.springframework.dao.PessimisticLockingFailureException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.ConnectionHandle;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.vendor.HibernateJpaDialect;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.TransactionSystemException;
import org.springframework.transaction.TransactionTimedOutException;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.interceptor.TransactionAspectSupport;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

import static io.dlock.internal.transaction.TransactionalApplication.KEY;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.awaitility.Awaitility.await;
import static org.mockito.BDDMockito.willAnswer;
import static org.mockito.Mockito.mock;

/**
 * Tests that a transaction commits exactly when dlock reports that it does. Each case
 * first runs without dlock. This control shows which transaction Spring gives the method,
 * and what the outcome must be unless dlock rejects that transaction.
 */
@Tag("slow")
@Tag("oldest")
@EnabledIf(value = "io.dlock.testing.DatabaseServer#hasPostgres", disabledReason = DatabaseServer.NO_POSTGRES)
class TransactionOutcomeTests {

	private static final Map<Manager, TransactionalApplication> applications = new EnumMap<>(Manager.class);

	private static DatabaseServer server;

	/** Uses a connection that takes part in no transaction. */
	private static JdbcTemplate admin;

	@BeforeAll
	static void start() throws Exception {
		server = DatabaseServer.start("postgres");
		server.execute("ALTER SYSTEM SET max_prepared_transactions = 10");
		server.crash();
		server.restart();
		server.execute(SchemaScripts.CREATE_FENCE_TABLE, """
				CREATE TABLE booking (id VARCHAR(20));
				CREATE TABLE fault (state TEXT);
				CREATE FUNCTION inject_fault() RETURNS BOOLEAN LANGUAGE plpgsql AS $$ BEGIN
					IF EXISTS (SELECT FROM fault) THEN
						RAISE 'Injected fault' USING ERRCODE = (SELECT MIN(state) FROM fault);
					END IF;
					RETURN TRUE;
				END $$;
				ALTER TABLE dlock_fence ADD CHECK (inject_fault())""");
		admin = new JdbcTemplate(new SingleConnectionDataSource(server.connect(), true));
		for (Manager manager : Manager.values()) {
			applications.put(manager, new TransactionalApplication(manager, server.url() + "?user=dlock"));
		}
	}

	@AfterAll
	static void stop() {
		try {
			applications.values().forEach(TransactionalApplication::close);
		}
		finally {
			server.close();
		}
	}

	@BeforeEach
	void deleteRows() {
		// A transaction that a failed case has left open would block all further cases.
		admin.execute("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE state LIKE 'idle in transaction%'");
		admin.execute("DELETE FROM booking; DELETE FROM fault; DELETE FROM dlock_fence");
	}

	static List<Arguments> cases() {
		List<Arguments> cases = new ArrayList<>();
		for (Manager manager : Manager.values()) {
			for (Propagation propagation : Propagation.values()) {
				for (Position position : Position.values()) {
					cases.add(Arguments.of(manager, propagation, position));
				}
			}
		}
		return cases;
	}

	@ParameterizedTest(name = "{0}, {1}, {2}")
	@MethodSource("cases")
	void outcomeDiffersFromControlOnlyIfFaultIsReported(Manager manager, Propagation propagation, Position position) {
		TransactionalApplication application = applications.get(manager);
		Call control = new Call(application, application.control, propagation, position, Fault.NONE);
		Outcome withoutDlock = control.execute();
		assertThat(control.scope != Scope.UNSUPPORTED).isEqualTo(isSupported(manager, propagation, position));
		// Spring does not roll back after a TransactionException from beforeCommit().
		if (control.scope != Scope.UNSUPPORTED || position != Position.BEFORE_COMMIT) {
			assertThat(withoutDlock.leftovers()).isEmpty();
		}
		for (Fault fault : Fault.values()) {
			deleteRows();
			Outcome outcome = new Call(application, application.service, propagation, position, fault).execute();
			assertThat(outcome).as("outcome in scope %s with fault %s", control.scope, fault)
				.isEqualTo(expectedOutcome(withoutDlock, manager, control.scope, position, fault));
			if (application.context.isHeld(KEY)) {
				await("release with fault " + fault).until(() -> !application.context.isHeld(KEY));
			}
		}
	}

	@ParameterizedTest
	@EnumSource
	void suspendedTransactionKeepsNoLockOfLaterOne(Manager manager) {
		TransactionalApplication application = applications.get(manager);
		TransactionTemplate suspending = new TransactionTemplate(
				application.context.beans.getBean(PlatformTransactionManager.class));
		suspending.setPropagationBehavior(Propagation.NOT_SUPPORTED.value());
		application.service.inTransaction(() -> suspending.executeWithoutResult((_) -> {
			application.service.required(Thread::onSpinWait);
			assertThat(application.context.isHeld(KEY)).isFalse();
		}));
	}

	private static boolean isSupported(Manager manager, Propagation propagation, Position position) {
		boolean inTransaction = position != Position.OUTERMOST
				&& !(manager == Manager.JTA && position.followsCompletion());
		return switch (propagation) {
			case MANDATORY -> inTransaction;
			case NEVER -> !inTransaction;
			case NESTED -> !inTransaction || manager == Manager.JDBC;
			default -> true;
		};
	}

	private static Outcome expectedOutcome(Outcome control, Manager manager, Scope scope, Position position,
			Fault fault) {
		boolean verified = scope == Scope.OWN || scope == Scope.JOINED;
		boolean fenced = verified && manager != Manager.JTA;
		if (fault == Fault.NONE || scope == Scope.UNSUPPORTED || (fault != Fault.LOST_LEASE && !fenced)) {
			return control;
		}
		if (scope == Scope.JOINED) {
			// The fence is not checked until the enclosing transaction commits.
			Class<?> methodFailure = (fault == Fault.LOST_LEASE) ? LockLostException.class : null;
			return new Outcome(List.of(), methodFailure, fault.rejection, List.of());
		}
		List<String> rows = new ArrayList<>(control.rows());
		Class<?> failure = LockLostException.class;
		if (scope == Scope.OWN) {
			rows.remove("inner");
			failure = (position == Position.AFTER_COMMIT) ? fault.rejectionAfterCommit : fault.rejection;
		}
		if (position == Position.INNER || position == Position.BEFORE_COMMIT) {
			rows.remove("outer");
		}
		return new Outcome(rows, failure, position.swallowsFailure() ? null : failure, List.of());
	}

	/** This is why dlock logs a warning instead of verifying such a write. */
	@Test
	void withoutDlockWriteInCompletedTransactionCommitsDespiteRollback() {
		TransactionalApplication application = applications.get(Manager.JDBC);
		application.control.inTransaction(() -> Position.AFTER_COMPLETION.run(() -> application.control.required(() -> {
			book(application, "inner");
			TransactionAspectSupport.currentTransactionStatus().setRollbackOnly();
		})));
		assertThat(rows()).containsExactly("inner");
	}

	@ParameterizedTest
	@EnumSource(names = { "JDBC", "JPA" })
	void deadlockOfBaselineQueryDoesNotRetryCommittedTransaction(Manager manager) {
		TransactionalApplication application = applications.get(manager);
		Service service = application.service;
		Runnable work = () -> book(application, "inner");
		admin.execute("""
				INSERT INTO fault VALUES ('40P01');
				ALTER TABLE dlock_fence RENAME TO hidden;
				CREATE VIEW dlock_fence AS SELECT inject_fault()::TEXT AS id, 0 AS token, 0 AS version""");
		try {
			for (Runnable call : List.<Runnable>of(() -> service.requiresNew(work),
					() -> service.inNewTransaction(() -> service.locked(work)))) {
				assertThatExceptionOfType(LockException.class).isThrownBy(() -> service.withRetry(() -> {
					book(application, "outer");
					Position.AFTER_COMMIT.run(call);
				})).withCauseInstanceOf(SQLException.class);
			}
		}
		finally {
			admin.execute("DROP VIEW dlock_fence; ALTER TABLE hidden RENAME TO dlock_fence");
		}
		assertThat(rows()).containsExactly("outer", "outer");
	}

	// Entities

	@ParameterizedTest
	@EnumSource(names = { "JPA", "JTA" })
	void unflushedEntityIsCommitted(Manager manager) {
		TransactionalApplication application = applications.get(manager);
		Runnable call = () -> application.service.required(() -> application.entities.persist(new Booking()));
		call.run();
		openInView(application, call);
		assertThat(rows()).containsExactly("entity", "entity");
	}

	@Test
	void leaseThatIsLostDuringFlushRollsBack() {
		TransactionalApplication application = applications.get(Manager.JPA);
		List<Integer> statuses = new ArrayList<>();
		assertThatExceptionOfType(StaleLockException.class).isThrownBy(() -> persist(application, () -> {
			TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {

				@Override
				public void afterCompletion(int status) {
					statuses.add(status);
				}

			});
			Fault.LOST_LEASE.inject(application);
		}));
		assertThat(rows()).isEmpty();
		assertThat(statuses).containsExactly(TransactionSynchronization.STATUS_ROLLED_BACK);
	}

	@Test
	void firstLeaseThatIsAcquiredAndLostDuringFlushRollsBack() {
		TransactionalApplication application = applications.get(Manager.JPA);
		Booking booking = new Booking();
		booking.onFlush = () -> {
			application.service.locked(() -> book(application, "callback"));
			Fault.LOST_LEASE.inject(application);
		};
		assertThatExceptionOfType(StaleLockException.class)
			.isThrownBy(() -> application.service.inTransaction(() -> application.entities.persist(booking)));
		assertThat(rows()).isEmpty();
	}

	@Test
	void callbackThatFailsAfterLossDuringFlushIsRetryable() {
		TransactionalApplication application = applications.get(Manager.JPA);
		assertThatExceptionOfType(StaleLockException.class).isThrownBy(() -> persist(application, () -> {
			Fault.LOST_LEASE.inject(application);
			application.service.inNewTransaction(() -> book(application, "audit"));
		}));
		assertThat(rows()).isEmpty();
	}

	/** Hibernate runs its own after-commit callbacks before Spring's. */
	@Test
	void lossInAfterCommitCallbackOfHibernateIsNotRetryable() {
		TransactionalApplication application = applications.get(Manager.JPA);
		Synchronization audit = mock();
		willAnswer((invocation) -> {
			Fault.LOST_LEASE.inject(application);
			application.service.inNewTransaction(() -> book(application, "audit"));
			return null;
		}).given(audit).afterCompletion(Status.STATUS_COMMITTED);
		Throwable failure = catchThrowable(() -> application.service.required(() -> {
			book(application, "outer");
			application.entities.unwrap(SessionImplementor.class).accessTransaction().registerSynchronization(audit);
		}));
		assertThat(rows()).containsExactly("outer");
		assertThat(Stream.iterate(failure, Objects::nonNull, Throwable::getCause))
			.hasAtLeastOneElementOfType(LockLostException.class)
			.doesNotHaveAnyElementsOfTypes(StaleLockException.class);
	}

	@Test
	void leaseThatIsLostDuringFlushOfOtherProviderRollsBack() {
		TransactionalApplication application = applications.get(Manager.JPA);
		JpaTransactionManager manager = new JpaTransactionManager(application.entities.getEntityManagerFactory()) {

			@Override
			protected EntityManager createEntityManagerForTransaction() {
				ProxyFactory proxy = new ProxyFactory(super.createEntityManagerForTransaction().getDelegate());
				proxy.addAdvice((MethodInterceptor) (call) -> call.getMethod().getName().equals("getDelegate")
						? "another provider" : call.proceed());
				return (EntityManager) proxy.getProxy();
			}

		};
		application.binding.register(manager, "manager");
		Booking booking = new Booking();
		booking.onFlush = () -> Fault.LOST_LEASE.inject(application);
		assertThatExceptionOfType(StaleLockException.class)
			.isThrownBy(() -> application.service.locked(() -> new TransactionTemplate(manager)
				.executeWithoutResult((status) -> application.entities.persist(booking))));
		assertThat(rows()).isEmpty();
	}

	@Test
	void transactionExceptionDuringFlushRollsBack() {
		TransactionalApplication application = applications.get(Manager.JPA);
		RuntimeException failure = new TransactionTimedOutException("The audit query came too late");
		openInView(application, () -> {
			assertThat(catchThrowable(() -> persist(application, () -> {
				throw failure;
			}))).hasRootCause(failure);
			application.service.inTransaction(() -> book(application, "next"));
		});
		assertThat(rows()).containsExactly("next");
	}

	@Test
	void conflictOfApplicationDuringFlushAfterCommitFailsAsWithoutLock() {
		TransactionalApplication application = applications.get(Manager.JPA);
		RuntimeException conflict = new OptimisticLockingFailureException("The booking has changed");
		assertThatExceptionOfType(TransactionSystemException.class).isThrownBy(() -> application.service
			.inTransaction(() -> Position.AFTER_COMMIT.run(() -> persist(application, () -> {
				throw conflict;
			})))).havingRootCause().isSameAs(conflict);
	}

	@Test
	void transactionIsFencedIfOpenEntityManagerHasNoConnectionBeforeItBegins() {
		TransactionalApplication application = applications.get(Manager.JPA);
		JpaTransactionManager manager = new JpaTransactionManager(application.entities.getEntityManagerFactory());
		manager.setJpaDialect(new HibernateJpaDialect() {

			@Override
			public ConnectionHandle getJdbcConnection(EntityManager entities, boolean readOnly) throws SQLException {
				if (!entities.getTransaction().isActive()) {
					throw new SQLException("No transaction");
				}
				return super.getJdbcConnection(entities, readOnly);
			}

		});
		application.binding.register(manager, "manager");
		Runnable stale = () -> new TransactionTemplate(manager).executeWithoutResult((status) -> {
			book(application, "inner");
			Fault.OTHER_HOLDER.inject(application);
		});
		assertThatExceptionOfType(StaleLockException.class)
			.isThrownBy(() -> openInView(application, () -> application.service.locked(stale)));
		assertThat(rows()).isEmpty();
	}

	// JTA

	/** Only the coordinator may roll back, even on a connection that is still idle. */
	@Test
	void jtaTransactionCanLockBeforeFirstStatementOfItsConnection() {
		TransactionalApplication application = applications.get(Manager.JTA);
		application.service.inTransaction(() -> {
			application.jdbc.execute("SELECT 1", (PreparedStatement statement) -> "not executed");
			application.service.locked(() -> book(application, "inner"));
		});
		assertThat(rows()).containsExactly("inner");
	}

	@Test
	void jtaTransactionIsStillVerifiedAfterNestedTransaction() {
		TransactionalApplication application = applications.get(Manager.JTA);
		Throwable failure = catchThrowable(() -> application.service.inTransaction(() -> {
			application.service.nested(() -> book(application, "inner"));
			Fault.LOST_LEASE.inject(application);
		}));
		assertThat(rows()).isEmpty();
		assertThat(failure).isInstanceOf(StaleLockException.class);
	}

	private static void persist(TransactionalApplication application, Runnable onFlush) {
		Booking booking = new Booking();
		booking.onFlush = onFlush;
		application.service.requiresNew(() -> application.entities.persist(booking));
	}

	private static void openInView(TransactionalApplication application, Runnable request) {
		EntityManagerFactory factory = application.entities.getEntityManagerFactory();
		try (EntityManager view = factory.createEntityManager()) {
			TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(view));
			request.run();
		}
		finally {
			TransactionSynchronizationManager.unbindResource(factory);
		}
	}

	private static void book(TransactionalApplication application, String id) {
		application.entities.find(Booking.class, "missing");
		application.jdbc.update("INSERT INTO booking VALUES (?)", id);
	}

	private static List<String> rows() {
		return admin.queryForList("SELECT id FROM booking ORDER BY id", String.class);
	}

	private static void onNewThread(Runnable work) {
		CompletableFuture.runAsync(work, ThreadPerTask.EXECUTOR).join();
	}

	/** The transaction in which Spring runs the locked method. */
	private enum Scope {

		/** The method begins a transaction. */
		OWN,

		/** The method's writes commit with the enclosing transaction. */
		JOINED,

		/** There is no transaction, or only one that has already completed. */
		NONE,

		/** Spring or the driver rejects the propagation. */
		UNSUPPORTED

	}

	/** What happens after the locked method has written its row. */
	private enum Fault {

		NONE(null, null),

		LOST_LEASE(StaleLockException.class, LockLostException.class),

		/** An earlier holder commits late, so the fence rejects a valid lease. */
		OTHER_HOLDER(StaleLockException.class, LockException.class),

		FENCE_FAILURE(DataAccessResourceFailureException.class, DataAccessResourceFailureException.class),

		/** The fence statement fails in a way that only Spring regards as a conflict. */
		FENCE_DEADLOCK(PessimisticLockingFailureException.class, LockException.class);

		private final @Nullable Class<?> rejection;

		private final @Nullable Class<?> rejectionAfterCommit;

		Fault(@Nullable Class<?> rejection, @Nullable Class<?> rejectionAfterCommit) {
			this.rejection = rejection;
			this.rejectionAfterCommit = rejectionAfterCommit;
		}

		void inject(TransactionalApplication application) {
			onNewThread(() -> {
				switch (this) {
					case LOST_LEASE -> application.context.locks.expire(KEY);
					case OTHER_HOLDER -> admin.update("INSERT INTO dlock_fence VALUES (?, 0, 1)", RowId.of(KEY));
					case FENCE_FAILURE -> admin.update("INSERT INTO fault VALUES ('53100')");
					case FENCE_DEADLOCK -> admin.update("INSERT INTO fault VALUES ('61000')");
					case NONE -> {
					}
				}
			});
		}

	}

	/**
	 * The effects of a call.
	 *
	 * @param rows the committed rows, in which a retry appears as a duplicate
	 * @param methodFailure what the locked method threw
	 * @param callerFailure what the outermost method threw
	 * @param leftovers what remains borrowed from the pool or bound to the thread
	 */
	private record Outcome(List<String> rows, @Nullable Class<?> methodFailure, @Nullable Class<?> callerFailure,
			List<String> leftovers) {
	}

	/** One call of a locked method, on a thread that no other case has used. */
	private static final class Call {

		private final TransactionalApplication application;

		private final Service service;

		private final Propagation propagation;

		private final Position position;

		private final Fault fault;

		private final List<String> leftovers = new ArrayList<>();

		private Scope scope = Scope.UNSUPPORTED;

		private @Nullable Class<?> methodFailure;

		private @Nullable Class<?> callerFailure;

		Call(TransactionalApplication application, Service service, Propagation propagation, Position position,
				Fault fault) {
			this.application = application;
			this.service = service;
			this.propagation = propagation;
			this.position = position;
			this.fault = fault;
		}

		Outcome execute() {
			int borrowed = this.application.borrowedConnections();
			onNewThread(() -> {
				Throwable failure = catchThrowable(this::callOutermostMethod);
				this.callerFailure = (failure != null) ? failure.getClass() : null;
				recordIf(!TransactionSynchronizationManager.getResourceMap().isEmpty(), "resource");
				recordIf(TransactionSynchronizationManager.isSynchronizationActive(), "synchronization");
				recordIf(this.application.binding.isActive(), "transaction");
				recordIf(Thread.interrupted(), "interrupt");
			});
			recordIf(this.application.borrowedConnections() > borrowed, "connection");
			return new Outcome(rows(), this.methodFailure, this.callerFailure, this.leftovers);
		}

		private void recordIf(boolean found, String leftover) {
			if (found) {
				this.leftovers.add(leftover);
			}
		}

		private void callOutermostMethod() {
			Runnable enclosing = () -> {
				book(this.application, "outer");
				this.position.run(this::callLockedMethod);
			};
			switch (this.position) {
				case OUTERMOST -> callLockedMethod();
				case AFTER_COMMIT, AFTER_COMPLETION -> this.service.withRetry(enclosing);
				default -> this.service.inTransaction(enclosing);
			}
		}

		private void callLockedMethod() {
			try {
				switch (this.propagation) {
					case REQUIRED -> this.service.required(this::work);
					case SUPPORTS -> this.service.supports(this::work);
					case MANDATORY -> this.service.mandatory(this::work);
					case REQUIRES_NEW -> this.service.requiresNew(this::work);
					case NOT_SUPPORTED -> this.service.notSupported(this::work);
					case NEVER -> this.service.never(this::work);
					case NESTED -> this.service.nested(this::work);
				}
			}
			catch (RuntimeException ex) {
				this.methodFailure = ex.getClass();
				throw ex;
			}
		}

		private void work() {
			book(this.application, "inner");
			TransactionStatus status = TransactionAspectSupport.currentTransactionStatus();
			if (status.isNewTransaction() && !status.isNested()) {
				this.scope = Scope.OWN;
			}
			else {
				this.scope = (status.hasTransaction() && !this.position.followsCompletion()) ? Scope.JOINED
						: Scope.NONE;
			}
			this.fault.inject(this.application);
		}

	}

}
