package io.dlock.internal.hibernate;

import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

import javax.sql.DataSource;

import io.dlock.autoconfigure.DlockAutoConfiguration;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.Id;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.OneToMany;
import jakarta.persistence.PostPersist;
import org.hibernate.Interceptor;
import org.hibernate.annotations.Immutable;
import org.hibernate.engine.spi.SessionFactoryImplementor;
import org.hibernate.event.service.spi.EventListenerRegistry;
import org.hibernate.event.spi.EventType;
import org.hibernate.event.spi.PreInsertEventListener;
import org.hibernate.event.spi.PreLoadEventListener;
import org.hibernate.event.spi.PreUpdateEventListener;
import org.hibernate.type.Type;

import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;

/**
 * The application of {@link EntityTransparencyTests}. It has two shards, a schema for a
 * second tenant, and encrypted columns.
 */
@ImportAutoConfiguration(DlockAutoConfiguration.class)
class BackOffice {

	static volatile int shard;

	private static final String SCRIPT = """
			DROP ALL OBJECTS;
			CREATE TABLE account (id INT PRIMARY KEY, email VARCHAR, balance INT, sponsor INT);
			INSERT INTO account VALUES (1, 'ann@example.com', 5000, 2), (2, 'bob@example.com', 5000, NULL);
			CREATE SCHEMA tenant;
			CREATE TABLE tenant.account AS SELECT id, 'eve@example.org' AS email, 7 AS balance, sponsor FROM account;
			CREATE TABLE payee AS SELECT 1 AS id, CAST('#DE02' AS VARCHAR) AS iban, 0 AS paid;
			CREATE TABLE debtor AS SELECT * FROM payee;
			CREATE TABLE basket AS SELECT 1 AS id, 0 AS total;
			CREATE TABLE line (id INT, basket INT, price INT, chosen BOOLEAN);
			INSERT INTO line VALUES (1, 1, 10, TRUE), (2, 1, 500, FALSE);
			CREATE TABLE card (id INT, iban VARCHAR);
			CREATE TABLE receipt (id INT, number VARCHAR);
			CREATE TABLE refund (id INT, paid INT);
			INSERT INTO refund VALUES (1, 0), (2, 0), (3, 0);
			CREATE VIEW open_refund AS SELECT ROW_NUMBER() OVER (ORDER BY id DESC) AS id, id AS refund
				FROM refund WHERE paid = 0""";

	private final List<DataSource> shards = List.of(
			new DriverManagerDataSource("jdbc:h2:mem:office0;DB_CLOSE_DELAY=-1"),
			new DriverManagerDataSource("jdbc:h2:mem:office1;DB_CLOSE_DELAY=-1"));

	void reset() {
		shard = 0;
		this.shards.forEach((each) -> new JdbcTemplate(each).execute(SCRIPT));
	}

	List<Map<String, Object>> rows() {
		return this.shards.stream()
			.flatMap((each) -> Stream
				.of("account", "tenant.account", "payee", "debtor", "basket", "line", "card", "receipt", "refund")
				.flatMap((table) -> new JdbcTemplate(each).queryForList("SELECT * FROM " + table + " ORDER BY id")
					.stream()))
			.toList();
	}

	@Bean
	DataSource dataSource() {
		AbstractRoutingDataSource router = new AbstractRoutingDataSource() {

			@Override
			protected Object determineCurrentLookupKey() {
				return shard;
			}

		};
		router.setTargetDataSources(Map.of(0, this.shards.get(0), 1, this.shards.get(1)));
		router.afterPropertiesSet();
		return new LazyConnectionDataSourceProxy(router);
	}

	@Bean
	LocalContainerEntityManagerFactoryBean entityManagerFactory(DataSource dataSource) {
		LocalContainerEntityManagerFactoryBean unit = new LocalContainerEntityManagerFactoryBean();
		unit.setDataSource(dataSource);
		unit.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
		unit.setManagedTypes(
				PersistenceManagedTypes.of(Stream
					.of(Account.class, Payee.class, Debtor.class, Basket.class, Line.class, Card.class, Receipt.class,
							OpenRefund.class)
					.map(Class::getName)
					.toList(), List.of()));
		// A session that kept its connection could not switch to another shard.
		unit.setJpaPropertyMap(Map.of("hibernate.session_factory.interceptor", new Decryption(),
				"hibernate.connection.handling_mode", "DELAYED_ACQUISITION_AND_RELEASE_AFTER_TRANSACTION"));
		return unit;
	}

	@Bean
	JpaTransactionManager transactionManager(EntityManagerFactory factory) {
		EventListenerRegistry listeners = factory.unwrap(SessionFactoryImplementor.class)
			.getEventEngine()
			.getListenerRegistry();
		listeners.getEventListenerGroup(EventType.PRE_LOAD).appendListener((PreLoadEventListener) (event) -> {
			if (event.getEntity() instanceof Debtor) {
				convertIban(event.getState(), (iban) -> iban.substring(1));
			}
		});
		listeners.getEventListenerGroup(EventType.PRE_UPDATE).appendListener((PreUpdateEventListener) (event) -> {
			if (event.getEntity() instanceof Debtor || event.getEntity() instanceof Payee) {
				convertIban(event.getState(), "#"::concat);
			}
			return false;
		});
		listeners.getEventListenerGroup(EventType.PRE_INSERT).appendListener((PreInsertEventListener) (event) -> {
			if (event.getEntity() instanceof Card) {
				convertIban(event.getState(), "#"::concat);
			}
			return false;
		});
		return new JpaTransactionManager(factory);
	}

	/** Hibernate orders attributes by name, so the IBAN comes first. */
	private static void convertIban(Object[] state, UnaryOperator<String> cipher) {
		state[0] = cipher.apply((String) state[0]);
	}

	static class Decryption implements Interceptor {

		@Override
		public boolean onLoad(Object entity, Object id, Object[] state, String[] names, Type[] types) {
			if (entity instanceof Payee) {
				convertIban(state, (iban) -> iban.substring(1));
			}
			return entity instanceof Payee;
		}

	}

	@Entity(name = "account")
	static class Account {

		@Id
		int id;

		String email;

		int balance;

		@ManyToOne
		@JoinColumn(name = "sponsor")
		Account sponsor;

	}

	@Entity(name = "payee")
	static class Payee {

		@Id
		int id;

		String iban;

		int paid;

	}

	@Entity(name = "debtor")
	static class Debtor {

		@Id
		int id;

		String iban;

		int paid;

	}

	@Entity(name = "basket")
	static class Basket {

		@Id
		int id;

		int total;

		@OneToMany
		@JoinColumn(name = "basket")
		List<Line> lines;

	}

	@Entity(name = "line")
	static class Line {

		@Id
		int id;

		int price;

		boolean chosen;

	}

	/** A second flush would overwrite its encrypted column with the plain text. */
	@Entity(name = "card")
	static class Card {

		@Id
		int id;

		String iban = "DE03";

	}

	/** A second flush would store its masked number. */
	@Entity(name = "receipt")
	static class Receipt {

		@Id
		int id;

		String number = "4711";

		@PostPersist
		void mask() {
			this.number = "****";
		}

	}

	/** Its ID is a row number, which changes whenever a refund is paid. */
	@Entity(name = "open_refund")
	@Immutable
	static class OpenRefund {

		@Id
		long id;

		int refund;

	}

}
