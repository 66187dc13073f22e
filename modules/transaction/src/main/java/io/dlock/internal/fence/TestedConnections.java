package io.dlock.internal.fence;

import java.lang.reflect.Field;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;

import org.jspecify.annotations.Nullable;

import org.springframework.aop.Advisor;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.jdbc.datasource.ConnectionProxy;
import org.springframework.util.ReflectionUtils;

/**
 * Recognizes the connections that are known to pass every statement and every commit
 * unchanged to one session. Any other may parse a statement, as Seata does, or ignore a
 * commit, as dynamic-datasource does within its own transactions.
 * <p>
 * Each layer between Spring and the driver has to be known. JDBC cannot list the layers,
 * because {@code unwrap} sees through any of them, so this class follows their fields. If
 * a library renames its field, its connections count as untested, and dlock warns.
 * Everything that is named here has a stack in {@code verification/stacks}, or an
 * integration test.
 */
final class TestedConnections {

	private static final List<String> DRIVERS = List.of("org.postgresql.", "com.mysql.cj.", "org.mariadb.jdbc.",
			"org.h2.");

	private static final List<String> POOLS_AND_WRAPPERS = List.of("org.apache.commons.dbcp2.",
			"org.apache.tomcat.jdbc.", "io.agroal.", "com.mchange.", "com.alibaba.druid.", "com.p6spy.", "net.ttddyy.",
			"io.opentelemetry.");

	/** The fields in which these libraries keep the next layer. */
	private static final List<String> FIELDS = List.of("delegate", "next", "connection", "conn", "wrappedConnection",
			"inner");

	private TestedConnections() {
	}

	/**
	 * Returns the class of the first untested layer of a connection, or null if there is
	 * none. This fetches the target of a lazy connection.
	 */
	static @Nullable String findUntested(Object layer) throws SQLException {
		if (layer instanceof Advised proxy && AopProxyUtils.getSingletonTarget(proxy) instanceof Connection target) {
			for (Advisor advisor : proxy.getAdvisors()) { // As with
															// datasource-micrometer.
				String advice = advisor.getAdvice().getClass().getName();
				if (POOLS_AND_WRAPPERS.stream().noneMatch(advice::startsWith)) {
					return advice;
				}
			}
			return findUntested(target);
		}
		Object implementation = Proxy.isProxyClass(layer.getClass()) ? Proxy.getInvocationHandler(layer) : layer;
		String name = implementation.getClass().getName();
		if (DRIVERS.stream().anyMatch(name::startsWith)) {
			return null;
		}
		Object next = null;
		// Spring Boot's default stack needs no reflection, so it works in a native image.
		if (name.startsWith("com.zaxxer.hikari.") && layer instanceof Connection pooled) {
			next = pooled.unwrap(Connection.class);
		}
		else if (name.startsWith("org.springframework.jdbc.") && layer instanceof ConnectionProxy proxy) {
			next = proxy.getTargetConnection();
		}
		else if (POOLS_AND_WRAPPERS.stream().anyMatch(name::startsWith)) {
			next = readNextLayer(implementation);
		}
		return (next != null) ? findUntested(next) : name;
	}

	private static @Nullable Object readNextLayer(Object wrapper) {
		for (String name : FIELDS) {
			Field field = ReflectionUtils.findField(wrapper.getClass(), name);
			Object next = (field != null && field.trySetAccessible()) ? ReflectionUtils.getField(field, wrapper) : null;
			if (next != null) {
				return next;
			}
		}
		return null;
	}

}
