package io.dlock.internal.fence;

import java.lang.reflect.Method;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;

import javax.sql.DataSource;

import org.jspecify.annotations.Nullable;

import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Recognizes a <em>plain pool</em> without requesting a connection: one tested pool whose
 * URL keeps each connection on one server, directly or inside tested wrappers. Only such
 * a data source is fenced by default. With any other, merely borrowing a connection can
 * change which database the application's next one leads to.
 */
public final class PlainPool {

	private static final String SPRING = "org.springframework.jdbc.datasource.";

	/** The getters that lead to a pool's URL, and their alternatives by precedence. */
	private static final Map<String, String> POOLS = Map.of("com.zaxxer.hikari.HikariDataSource",
			"getDataSource|getDataSourceClassName|getJdbcUrl", "org.apache.commons.dbcp2.BasicDataSource", "getUrl",
			"org.apache.tomcat.jdbc.pool.DataSource", "getUrl", "com.alibaba.druid.pool.DruidDataSource", "getUrl",
			"com.mchange.v2.c3p0.ComboPooledDataSource", "getJdbcUrl", "io.agroal.pool.DataSource",
			"getConfiguration.connectionPoolConfiguration.connectionFactoryConfiguration.jdbcUrl",
			SPRING + "DriverManagerDataSource", "getUrl", SPRING + "SimpleDriverDataSource", "getUrl");

	/** The fields in which wrappers keep their target. A subclass may be a router. */
	private static final Map<String, String> WRAPPERS = Map.of(SPRING + "DelegatingDataSource", "targetDataSource",
			SPRING + "LazyConnectionDataSourceProxy", "targetDataSource", SPRING + "TransactionAwareDataSourceProxy",
			"targetDataSource", SPRING + "embedded.EmbeddedDatabaseFactory$EmbeddedDataSourceProxy", "dataSource",
			"com.github.gavlyukovskiy.boot.jdbc.decorator.DecoratedDataSource", "targetDataSource",
			"com.p6spy.engine.spy.P6DataSource", "realDataSource", "net.ttddyy.dsproxy.support.ProxyDataSource",
			"dataSource", "net.ttddyy.dsproxy.proxy.jdk.DataSourceInvocationHandler", "delegate.dataSource",
			"io.opentelemetry.instrumentation.jdbc.datasource.OpenTelemetryDataSource", "delegate");

	/**
	 * The URLs and driver classes whose connections stay on one server. PostgreSQL's
	 * driver selects one of several hosts only when it connects.
	 */
	private static final Pattern ONE_SERVER = Pattern.compile("""
			(?isx) jdbc:((p6spy|otel):)* ( (postgresql|h2):.*
			| (mysql|mariadb):// [^,/?]* ([/?] (?!.*(autoReconnect\\w*+|transactionReplay)(?!=false)) .*)? )
			| org.postgresql.ds.PGSimpleDataSource | org.h2.jdbcx.JdbcDataSource""");

	private PlainPool() {
	}

	/** Returns why a data source is not a plain pool, or null if it is one. */
	public static @Nullable String findObstacle(DataSource dataSource) {
		Object layer = TestedConnections.behindProxy(dataSource);
		if (layer instanceof LazyConnectionDataSourceProxy && read(layer, "readOnlyDataSource") != null) {
			return "it has a second DataSource for read-only transactions";
		}
		String name = layer.getClass().getName();
		String paths = WRAPPERS.getOrDefault(name, findPathsOfPool(layer.getClass()));
		if (paths == null) {
			return ONE_SERVER.matcher(name).matches() ? null : name + " is a router, or has not been tested";
		}
		Object next = Stream.of(paths.split("\\|"))
			.flatMap((path) -> Stream.ofNullable(read(layer, path)))
			.findFirst()
			.orElse(null);
		if (next instanceof DataSource target) {
			return findObstacle(target);
		}
		// The URL is not quoted, because it can contain a password.
		return (next instanceof String url && ONE_SERVER.matcher(url).matches()) ? null
				: name + " has no URL of PostgreSQL, MySQL or MariaDB that keeps each connection on one server";
	}

	/** Accepts a subclass, such as one that rotates a password, unless it can route. */
	private static @Nullable String findPathsOfPool(@Nullable Class<?> type) {
		if (type == null || POOLS.containsKey(type.getName())) {
			return (type != null) ? POOLS.get(type.getName()) : null;
		}
		Method connect = ClassUtils.getMethodIfAvailable(type, "getConnection", new Class<?>[0]);
		return (connect != null && connect.getDeclaringClass() != type) ? findPathsOfPool(type.getSuperclass()) : null;
	}

	/** Follows getters and fields. Returns null if a library has renamed one. */
	private static @Nullable Object read(Object layer, String path) {
		Object value = layer;
		for (String name : path.split("\\.", -1)) {
			Method getter = ReflectionUtils.findMethod(value.getClass(), name);
			value = (getter != null && getter.trySetAccessible()) ? ReflectionUtils.invokeMethod(getter, value)
					: TestedConnections.readField(value, name);
			if (value == null) {
				return null;
			}
		}
		return value;
	}

}
