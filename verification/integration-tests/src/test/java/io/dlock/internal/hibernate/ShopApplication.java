package io.dlock.internal.hibernate;

import java.io.IOException;
import java.lang.invoke.MethodHandles;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;

import javax.sql.DataSource;

import com.zaxxer.hikari.HikariDataSource;
import io.dlock.annotation.WithLock;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import jakarta.persistence.EntityManagerFactory;
import org.hibernate.Interceptor;
import org.hibernate.bytecode.enhance.spi.DefaultEnhancementContext;
import org.hibernate.bytecode.internal.bytebuddy.BytecodeProviderImpl;
import org.hibernate.context.spi.CurrentTenantIdentifierResolver;
import org.hibernate.resource.jdbc.spi.StatementInspector;

import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Primary;
import org.springframework.core.io.ClassPathResource;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;

/**
 * An application with two persistence units. The first has a second-level cache and an
 * enhanced entity, and the second has tenants.
 */
@EnableTransactionManagement
@ImportAutoConfiguration(DlockAutoConfiguration.class)
@Import(ShopApplication.Bank.class)
class ShopApplication {

	static final Queue<String> statements = new ConcurrentLinkedQueue<>();

	static volatile String tenant = "acme";

	private static final String ENHANCED = "io.dlock.internal.hibernate.EnhancedDocument";

	static final Class<? extends Document> DOCUMENT = enhanceDocument();

	private static Class<? extends Document> enhanceDocument() {
		try {
			byte[] original = new ClassPathResource(ENHANCED.replace('.', '/') + ".class").getContentAsByteArray();
			return MethodHandles.lookup()
				.defineClass(new BytecodeProviderImpl().getEnhancer(new DefaultEnhancementContext())
					.enhance(ENHANCED, original))
				.asSubclass(Document.class);
		}
		catch (IOException | IllegalAccessException ex) {
			throw new IllegalStateException(ex);
		}
	}

	@Bean
	HikariDataSource dataSource(@Value("${url}") String url, @Value("${auto-commit:true}") boolean autoCommit) {
		HikariDataSource pool = new HikariDataSource();
		pool.setJdbcUrl(url);
		pool.setUsername("dlock");
		pool.setMinimumIdle(0);
		pool.setAutoCommit(autoCommit);
		return pool;
	}

	@Bean
	@Primary
	LocalContainerEntityManagerFactoryBean shop(DataSource dataSource) {
		StatementInspector recorder = (sql) -> {
			statements.add(sql);
			return sql;
		};
		return unit("shop", dataSource, Map.of("hibernate.session_factory.statement_inspector", recorder,
				"hibernate.session_factory.interceptor", new Interceptor() {
				}, "hibernate.cache.region.factory_class", new MapRegionFactory()), ENHANCED,
				Shop.Wallet.class.getName(), Shop.Customer.class.getName(), Shop.Company.class.getName(),
				Shop.Item.class.getName(), Shop.Stock.class.getName(), Shop.Price.class.getName(),
				Shop.Plan.class.getName(), Shop.Cart.class.getName(), Shop.Coupon.class.getName(),
				Shop.Report.class.getName(), Shop.Ticket.class.getName(), Shop.Parcel.class.getName());
	}

	@Bean
	LocalContainerEntityManagerFactoryBean accounting(DataSource dataSource) {
		return unit("accounting", dataSource, Map.of("hibernate.tenant_identifier_resolver", new Tenants()),
				Shop.Ledger.class.getName());
	}

	private static LocalContainerEntityManagerFactoryBean unit(String name, DataSource dataSource,
			Map<String, Object> properties, String... entities) {
		LocalContainerEntityManagerFactoryBean unit = new LocalContainerEntityManagerFactoryBean();
		unit.setPersistenceUnitName(name);
		unit.setDataSource(dataSource);
		unit.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
		unit.setManagedTypes(PersistenceManagedTypes.of(List.of(entities), List.of()));
		unit.setJpaPropertyMap(properties);
		unit.getJpaPropertyMap().put("hibernate.hbm2ddl.auto", "update");
		return unit;
	}

	@Bean
	@Primary
	JpaTransactionManager transactionManager(EntityManagerFactory shop) {
		return new JpaTransactionManager(shop);
	}

	@Bean
	JpaTransactionManager accountingTransactions(@Qualifier("accounting") EntityManagerFactory accounting) {
		return new JpaTransactionManager(accounting);
	}

	static class Bank {

		@WithLock("wallet:#{#id}")
		@Transactional
		void locked(int id, Runnable work) {
			work.run();
		}

		@WithLock("ledger")
		@Transactional("accountingTransactions")
		void book(Runnable work) {
			work.run();
		}

	}

	private static final class Tenants implements CurrentTenantIdentifierResolver<String> {

		@Override
		public String resolveCurrentTenantIdentifier() {
			return tenant;
		}

		@Override
		public boolean validateExistingCurrentSessions() {
			return false;
		}

	}

}
