package io.dlock.internal.transaction.comparison;

import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.Map;

import javax.sql.DataSource;

import com.p6spy.engine.event.JdbcEventListener;
import com.p6spy.engine.spy.P6DataSource;
import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.instrumentation.jdbc.datasource.JdbcTelemetry;
import net.ttddyy.dsproxy.support.ProxyDataSourceBuilder;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.support.AopUtils;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;

/**
 * A router that adds each request for a connection, each statement and each change of a
 * session to the trace of the current {@link Interpreter}. It omits only dlock's two
 * probes, so the traces with and without dlock must be equal.
 */
final class RecordingRouter extends AbstractRoutingDataSource {

	private static final String MYSQL_PROBE = "SET@@transaction_read_only = @@SESSION.transaction_read_only";

	private static final List<String> POSTGRES_PROBE = List.of("setSavepoint",
			"executeQuery SELECT txid_current_if_assigned()", "rollback");

	private static final String RECORDED = "prepare.*|execute.*|commit|rollback|abort|close|set(?!ClientInfo).*";

	private RecordingRouter(DataSource pool) {
		setTargetDataSources(Map.of());
		setDefaultTargetDataSource(pool);
		afterPropertiesSet();
	}

	/**
	 * Returns a router behind Spring's lazy proxy and a wrapper.
	 * @param wrapper its name, or an empty string for the pool alone
	 */
	static DataSource create(DataSource pool, String wrapper) {
		if (wrapper.isEmpty()) {
			return pool;
		}
		DataSource lazy = new LazyConnectionDataSourceProxy(new RecordingRouter(pool));
		DataSource wrapped = switch (wrapper) {
			case "bare" -> lazy;
			case "Spring" -> new DelegatingDataSource(lazy);
			case "OpenTelemetry" -> JdbcTelemetry.create(OpenTelemetry.noop()).wrap(lazy);
			case "datasource-proxy" -> ProxyDataSourceBuilder.create(lazy).build();
			case "P6Spy" -> {
				P6DataSource spy = new P6DataSource(lazy);
				spy.setJdbcEventListenerFactory(() -> new JdbcEventListener() {
				});
				yield spy;
			}
			default -> throw new IllegalArgumentException(wrapper);
		};
		new JdbcTemplate(wrapped).execute("SELECT 1"); // They inspect a first connection.
		return wrapped;
	}

	@Override
	protected @Nullable Object determineCurrentLookupKey() {
		return null;
	}

	@Override
	public Connection getConnection() throws SQLException {
		record("getConnection");
		return observe(Connection.class, super.getConnection());
	}

	private static <T> T observe(Class<T> type, T target) {
		return type
			.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] { type }, (proxy, method, args) -> {
				String name = method.getName();
				if (name.equals("equals")) {
					return System.identityHashCode(proxy) == System.identityHashCode(args[0]);
				}
				if (name.matches(RECORDED) && (type == Connection.class || name.startsWith("execute"))) {
					// The numbers identify the run, or depend on the order of the
					// threads.
					record(name
							+ ((args != null && args[0] instanceof String sql) ? " " + sql.replaceAll("\\d", "") : ""));
				}
				Object result = AopUtils.invokeJoinpointUsingReflection(target, method, args);
				return name.equals("createStatement") ? observe(Statement.class, (Statement) result) : result;
			}));
	}

	private static void record(String call) {
		if (!Interpreter.CURRENT.isBound() || call.equals("execute " + MYSQL_PROBE)) {
			return;
		}
		Interpreter interpreter = Interpreter.CURRENT.get();
		String position = interpreter.position() + " ";
		List<String> trace = interpreter.trace;
		trace.add(position + call);
		List<String> latest = trace.subList(Math.max(0, trace.size() - POSTGRES_PROBE.size()), trace.size());
		if (latest.equals(POSTGRES_PROBE.stream().map(position::concat).toList())) {
			latest.clear();
		}
	}

}
