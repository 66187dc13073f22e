package io.dlock.stacks;

import java.util.List;

import com.baomidou.dynamic.datasource.DynamicRoutingDataSource;
import com.baomidou.dynamic.datasource.tx.LocalTxUtil;
import io.dlock.LockRegistry;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.RedisServer;
import org.junit.jupiter.api.Test;

import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Within {@code @DSTransactional}, dynamic-datasource ignores Spring's commit. An idle
 * timeout would therefore outlast that commit, and could end one of several sessions.
 */
class DynamicDataSourceTransactionTests {

	@Test
	void sessionIsNotChangedByCommitThatLibraryIgnores() throws Exception {
		try (RedisServer redis = RedisServer.start(); DatabaseServer server = DatabaseServer.start("postgres")) {
			DynamicRoutingDataSource dataSource = new DynamicRoutingDataSource(List.of());
			dataSource.addDataSource("master", new DriverManagerDataSource(server.url(), "dlock", ""));
			JdbcTransactionManager manager = new JdbcTransactionManager(dataSource);
			JdbcTemplate jdbc = new JdbcTemplate(dataSource);
			jdbc.execute("CREATE TABLE orders (id INT)");
			try (ConfigurableApplicationContext context = new SpringApplicationBuilder(Application.class)
				.initializers((GenericApplicationContext beans) -> beans.registerBean(JdbcTransactionManager.class,
						() -> manager))
				.run("--dlock.store=redis", "--dlock.host=" + redis.host(), "--dlock.port=" + redis.port())) {
				context.getBean(LockRegistry.class).obtain("order").run(() -> {
					String transaction = LocalTxUtil.startTransaction();
					try {
						new TransactionTemplate(manager)
							.executeWithoutResult((_) -> jdbc.update("INSERT INTO orders VALUES (1)"));
						assertThat(server.queryForInt("SELECT COUNT(*) FROM orders")).isZero();
						assertThat(jdbc.queryForObject("SHOW idle_in_transaction_session_timeout", String.class))
							.isEqualTo("0");
					}
					finally {
						LocalTxUtil.commit(transaction);
					}
				});
			}
			assertThat(server.queryForInt("SELECT COUNT(*) FROM orders")).isOne();
		}
	}

	@ImportAutoConfiguration(DlockAutoConfiguration.class)
	static class Application {

	}

}
