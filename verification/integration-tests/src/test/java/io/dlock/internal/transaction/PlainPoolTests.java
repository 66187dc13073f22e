package io.dlock.internal.transaction;

import java.sql.Connection;
import java.util.List;
import java.util.Map;

import javax.sql.DataSource;

import com.p6spy.engine.spy.P6DataSource;
import com.zaxxer.hikari.HikariDataSource;
import io.dlock.internal.fence.PlainPool;
import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.instrumentation.jdbc.datasource.JdbcTelemetry;
import net.ttddyy.dsproxy.support.ProxyDataSourceBuilder;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.apache.commons.dbcp2.BasicDataSource;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.postgresql.ds.PGSimpleDataSource;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.aop.target.HotSwappableTargetSource;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.jdbc.datasource.SimpleDriverDataSource;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.jdbc.datasource.UserCredentialsDataSourceAdapter;
import org.springframework.jdbc.datasource.lookup.IsolationLevelDataSourceRouter;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link PlainPool}. No server exists, so no test can request a connection. The
 * stacks cover the remaining pools and wrappers.
 */
class PlainPoolTests {

	private static final String URL = "jdbc:postgresql://db.invalid/shop";

	@ParameterizedTest
	@ValueSource(strings = { "postgresql://a,b/shop?targetServerType=primary", "h2:mem:shop", "mysql://a:3306/shop",
			"mysql://a?sessionVariables=x=1,y=2", "mysql:///shop?socketFactory=x", "mariadb://[::1]:3306/shop",
			"mysql://a/shop?autoReconnect=false&autoReconnectForPools=false", "p6spy:mysql://a/shop",
			"otel:postgresql://a/shop" })
	void urlThatStaysOnOneServerIsPlain(String url) {
		assertThat(PlainPool.findObstacle(pool("jdbc:" + url))).isNull();
	}

	@ParameterizedTest
	@ValueSource(strings = { "mysql://a,b/shop", "mysql:replication://a,b/shop", "mysql:loadbalance://a/shop",
			"mysql+srv://a/shop", "mariadb:sequential://a,b/shop", "mysql://a/shop?autoReconnect=true",
			"mysql://a/shop?autoReconnect=false&autoReconnectForPools=true", "mariadb://a/shop?transactionReplay=true",
			"p6spy:mysql://a,b/shop", "aws-wrapper:postgresql://a/shop", "shardingsphere:classpath:shop.yaml" })
	void otherUrlIsNotPlainAndIsNotQuoted(String url) {
		assertThat(PlainPool.findObstacle(pool("jdbc:" + url))).contains("one server").doesNotContain("shop");
	}

	@Test
	void testedPoolsArePlainInsideTestedWrappers() {
		BasicDataSource dbcp = new BasicDataSource();
		dbcp.setUrl(URL);
		org.apache.tomcat.jdbc.pool.DataSource tomcat = new org.apache.tomcat.jdbc.pool.DataSource();
		tomcat.setUrl(URL);
		HikariDataSource byClass = new HikariDataSource();
		byClass.setDataSourceClassName(PGSimpleDataSource.class.getName());
		HikariDataSource withRotatingPassword = new HikariDataSource() {
			@Override
			public String getPassword() {
				return "token";
			}
		};
		withRotatingPassword.setJdbcUrl(URL);
		for (DataSource pool : List.of(pool(URL), dbcp, tomcat, byClass, withRotatingPassword, new PGSimpleDataSource(),
				new DriverManagerDataSource(URL), new SimpleDriverDataSource(new org.postgresql.Driver(), URL))) {
			assertThat(bareAndWrapped(pool)).allSatisfy((each) -> assertThat(PlainPool.findObstacle(each)).isNull());
		}
	}

	@Test
	void routerOrUnknownClassIsNotPlainInsideAnyWrapper() {
		IsolationLevelDataSourceRouter router = new IsolationLevelDataSourceRouter();
		router.setTargetDataSources(Map.of());
		router.setDefaultTargetDataSource(pool(URL));
		router.afterPropertiesSet();
		LazyConnectionDataSourceProxy withReplica = new LazyConnectionDataSourceProxy(pool(URL));
		withReplica.setReadOnlyDataSource(pool(URL));
		HikariDataSource routingPool = new HikariDataSource() {
			@Override
			public Connection getConnection() {
				throw new AssertionError();
			}
		};
		routingPool.setJdbcUrl(URL);
		HikariDataSource poolOfRouter = pool(URL);
		poolOfRouter.setDataSource(router);
		DataSource subclassOfWrapper = new DelegatingDataSource(pool(URL)) {
		};
		ProxyFactory advised = new ProxyFactory(pool(URL));
		advised.addAdvice((MethodInterceptor) MethodInvocation::proceed);
		for (DataSource other : List.of(router, withReplica, routingPool, poolOfRouter, subclassOfWrapper,
				(DataSource) advised.getProxy(), new SingleConnectionDataSource(URL, false),
				new UserCredentialsDataSourceAdapter(), new LazyConnectionDataSourceProxy(),
				ProxyFactory.getProxy(DataSource.class, new HotSwappableTargetSource(pool(URL))))) {
			assertThat(bareAndWrapped(other))
				.allSatisfy((each) -> assertThat(PlainPool.findObstacle(each)).isNotNull());
		}
	}

	private static List<DataSource> bareAndWrapped(DataSource target) {
		return List.of(target, new DelegatingDataSource(target), new TransactionAwareDataSourceProxy(target),
				new P6DataSource(target), ProxyDataSourceBuilder.create(target).build(),
				ProxyDataSourceBuilder.create(target).buildProxy(),
				JdbcTelemetry.create(OpenTelemetry.noop()).wrap(new LazyConnectionDataSourceProxy(target)));
	}

	private static HikariDataSource pool(String url) {
		HikariDataSource pool = new HikariDataSource();
		pool.setJdbcUrl(url);
		return pool;
	}

}
