package io.dlock.stacks.adapter;

import java.lang.reflect.Proxy;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

import javax.sql.DataSource;

import com.zaxxer.hikari.HikariDataSource;
import io.dlock.stacks.application.Shop;
import org.aopalliance.intercept.MethodInterceptor;
import org.apache.seata.core.context.RootContext;
import org.apache.seata.core.model.BranchType;
import org.apache.seata.core.model.ResourceManager;
import org.apache.seata.rm.DefaultResourceManager;
import org.apache.seata.rm.datasource.DataSourceProxy;

import org.springframework.aop.Advisor;
import org.springframework.aop.support.ComposablePointcut;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.aop.support.RootClassFilter;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Primary;
import org.springframework.context.annotation.Role;
import org.springframework.core.Ordered;
import org.springframework.jdbc.core.JdbcTemplate;

/**
 * Runs each call of the shop as a branch of a global transaction, in Seata's default AT
 * mode. The coordinator is simulated, and accepts every branch.
 */
public class SeataConfiguration {

	private static final AtomicLong ids = new AtomicLong();

	static {
		System.setProperty("config.type", "file");
		System.setProperty("config.file.name", "file.conf");
		DefaultResourceManager.get(); // Would otherwise replace the simulation later.
		DefaultResourceManager.mockResourceManager(BranchType.AT,
				(ResourceManager) Proxy.newProxyInstance(ResourceManager.class.getClassLoader(),
						new Class<?>[] { ResourceManager.class }, (_, method, _) -> switch (method.getName()) {
							case "branchRegister" -> ids.incrementAndGet();
							case "lockQuery" -> true;
							case "getManagedResources" -> Map.of();
							default -> null;
						}));
	}

	@Bean
	HikariDataSource pool(@Value("${shop.url}") String url) {
		HikariDataSource pool = new HikariDataSource();
		pool.setJdbcUrl(url);
		boolean postgres = url.startsWith("jdbc:postgresql");
		new JdbcTemplate(pool).execute("""
				CREATE TABLE IF NOT EXISTS undo_log (%s branch_id BIGINT, xid VARCHAR(128), context VARCHAR(128),
				rollback_info %s, log_status INT, log_created TIMESTAMP, log_modified TIMESTAMP)"""
			.formatted(postgres ? "id SERIAL," : "", postgres ? "BYTEA" : "LONGBLOB"));
		return pool;
	}

	@Bean
	@Primary
	DataSource dataSource(HikariDataSource pool) {
		return new DataSourceProxy(pool);
	}

	/** Stands in for Seata's filter, in a service that another one has called. */
	@Bean
	@Role(BeanDefinition.ROLE_INFRASTRUCTURE)
	static Advisor globalTransactionAdvisor() {
		MethodInterceptor binding = (invocation) -> {
			RootContext.bind("xid:" + ids.incrementAndGet());
			try {
				return invocation.proceed();
			}
			finally {
				RootContext.unbind();
			}
		};
		DefaultPointcutAdvisor advisor = new DefaultPointcutAdvisor(
				new ComposablePointcut(new RootClassFilter(Shop.class)), binding);
		advisor.setOrder(Ordered.HIGHEST_PRECEDENCE);
		return advisor;
	}

}
