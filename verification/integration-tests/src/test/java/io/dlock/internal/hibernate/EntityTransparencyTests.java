package io.dlock.internal.hibernate;

import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;

import io.dlock.LockRegistry;
import io.dlock.internal.hibernate.BackOffice.Account;
import io.dlock.internal.hibernate.BackOffice.Basket;
import io.dlock.internal.hibernate.BackOffice.Card;
import io.dlock.internal.hibernate.BackOffice.Debtor;
import io.dlock.internal.hibernate.BackOffice.OpenRefund;
import io.dlock.internal.hibernate.BackOffice.Payee;
import io.dlock.internal.hibernate.BackOffice.Receipt;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import org.hibernate.FlushMode;
import org.hibernate.Session;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.TestPropertySource;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Named.named;

/**
 * Runs correct applications that load entities before they lock, once without a lock and
 * once with one. There is a single thread, so both runs must store the same rows.
 */
@Tag("slow")
@Tag("oldest")
@SpringJUnitConfig(BackOffice.class)
@TestPropertySource(properties = "dlock.store=memory")
@DirtiesContext
class EntityTransparencyTests {

	@Autowired
	private BackOffice office;

	@Autowired
	private EntityManagerFactory factory;

	@Autowired
	private PlatformTransactionManager transactionManager;

	@Autowired
	private LockRegistry locks;

	static Stream<Named<Consumer<Request>>> applications() {
		return Stream.of(named("a credit to a referenced account", (request) -> {
			Account account = request.entities().find(Account.class, 1);
			request.locked(() -> account.sponsor.balance += 10);
		}), named("a column that an interceptor decrypts", (request) -> {
			Payee payee = request.entities().find(Payee.class, 1);
			request.locked(() -> payee.paid++);
		}), named("a column that a listener decrypts", (request) -> {
			Debtor debtor = request.entities().find(Debtor.class, 1);
			request.locked(() -> debtor.paid++);
		}), named("a collection that a query has fetched in part", (request) -> {
			Basket basket = request.entities()
				.createQuery("from basket b join fetch b.lines l where l.chosen", Basket.class)
				.getSingleResult();
			request.locked(() -> basket.total = basket.lines.stream().mapToInt((line) -> line.price).sum());
		}), named("a view that numbers its rows", (request) -> {
			for (OpenRefund refund : request.entities()
				.createQuery("from open_refund order by id", OpenRefund.class)
				.getResultList()) {
				request.locked(() -> request.execute("UPDATE refund SET paid = paid + 1 WHERE id = " + refund.refund));
			}
		}), named("a tenant that each transaction selects", (request) -> {
			Account account = request.inTenant((entities) -> entities.find(Account.class, 2));
			request.locked(() -> request.inTenant((entities) -> {
				account.balance += 10;
				entities.flush();
				return account;
			}));
		}), named("a database that the locked method selects", (request) -> {
			request.entities().find(Account.class, 1);
			request.locked(() -> {
				BackOffice.shard = 1;
				request.execute("INSERT INTO refund VALUES (4, 0)");
			});
		}), named("a change that a manual flush mode discards", (request) -> {
			request.entities().unwrap(Session.class).setHibernateFlushMode(FlushMode.MANUAL);
			Account preview = request.entities().find(Account.class, 1);
			request.locked(() -> {
				preview.balance = 0;
				request.execute("INSERT INTO refund VALUES (4, 0)");
			});
		}), named("a change that precedes the lock", (request) -> {
			request.entities().find(Account.class, 1).email = "new@example.com";
			request.locked(() -> request.entities().find(Account.class, 1).balance++);
		}), named("a JPQL update under the lock", (request) -> {
			request.entities().find(Account.class, 1);
			request.locked(() -> {
				request.entities().createQuery("update account set balance = balance + 1").executeUpdate();
				request.entities().find(Account.class, 1);
			});
		}), named("a new column that a listener encrypts", (request) -> {
			request.locked(() -> request.entities().persist(new Card()));
		}), named("a callback that masks an inserted entity", (request) -> {
			request.locked(() -> request.entities().persist(new Receipt()));
		}), named("a loop of locks", (request) -> {
			Account account = request.entities().find(Account.class, 1);
			for (int i = 0; i < 3; i++) {
				request.locked(() -> account.balance++);
			}
		}));
	}

	@ParameterizedTest
	@MethodSource("applications")
	void applicationStoresSameRowsAsWithoutLock(Consumer<Request> application) {
		Consumer<Runnable> lock = (work) -> this.locks.obtain("unrelated").run(work::run);
		for (boolean inOneTransaction : List.of(false, true)) {
			this.office.reset();
			List<Map<String, Object>> initial = this.office.rows();
			List<Map<String, Object>> expected = run(application, Runnable::run, inOneTransaction);
			assertThat(expected).isNotEqualTo(initial);
			assertThat(run(application, lock, inOneTransaction)).as("In one transaction: %s", inOneTransaction)
				.isEqualTo(expected);
		}
	}

	/** Keeps an entity manager open for the whole run, as open-in-view does. */
	private List<Map<String, Object>> run(Consumer<Request> application, Consumer<Runnable> lock,
			boolean inOneTransaction) {
		this.office.reset();
		try (EntityManager entities = this.factory.createEntityManager()) {
			TransactionSynchronizationManager.bindResource(this.factory, new EntityManagerHolder(entities));
			Request request = new Request(entities, new TransactionTemplate(this.transactionManager), lock);
			if (inOneTransaction) {
				request.transactions().executeWithoutResult((status) -> application.accept(request));
			}
			else {
				application.accept(request);
			}
		}
		finally {
			TransactionSynchronizationManager.unbindResource(this.factory);
		}
		return this.office.rows();
	}

	record Request(EntityManager entities, TransactionTemplate transactions, Consumer<Runnable> lock) {

		void locked(Runnable work) {
			this.lock.accept(() -> this.transactions.executeWithoutResult((status) -> work.run()));
		}

		<T> T inTenant(Function<EntityManager, T> work) {
			return this.transactions.execute((status) -> {
				execute("SET SCHEMA tenant");
				T result = work.apply(this.entities);
				execute("SET SCHEMA public");
				return result;
			});
		}

		void execute(String sql) {
			this.entities.unwrap(Session.class).doWork((connection) -> connection.createStatement().execute(sql));
		}

	}

}
