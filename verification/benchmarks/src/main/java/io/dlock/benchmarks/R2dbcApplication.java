package io.dlock.benchmarks;

import io.dlock.annotation.WithLock;
import io.r2dbc.pool.ConnectionPool;
import io.r2dbc.pool.ConnectionPoolConfiguration;
import io.r2dbc.spi.ConnectionFactories;
import reactor.core.publisher.Mono;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.r2dbc.connection.R2dbcTransactionManager;
import org.springframework.r2dbc.core.DatabaseClient;
import org.springframework.transaction.annotation.Transactional;

/** An application whose transactions use R2DBC. */
@SpringBootConfiguration(proxyBeanMethods = false)
@EnableAutoConfiguration
@Import(R2dbcApplication.Service.class)
class R2dbcApplication {

	@Bean(destroyMethod = "dispose")
	ConnectionPool connectionPool(@Value("${spring.datasource.url}") String jdbcUrl,
			@Value("${spring.datasource.username}") String user) {
		String url = jdbcUrl.replaceFirst("jdbc:(\\w+://)([^?]*).*", "r2dbc:$1" + user + "@$2");
		return new ConnectionPool(ConnectionPoolConfiguration.builder(ConnectionFactories.get(url)).build());
	}

	@Bean
	R2dbcTransactionManager transactionManager(ConnectionPool pool) {
		return new R2dbcTransactionManager(pool);
	}

	/** Reads and updates an account, like the transaction of the other sections. */
	static class Service {

		private final DatabaseClient client;

		Service(ConnectionPool pool) {
			this.client = DatabaseClient.create(pool);
		}

		@Transactional
		Mono<Void> withoutLock(int id) {
			return deposit(id);
		}

		@WithLock("#{#key}")
		@Transactional
		Mono<Void> withLock(String key, int id) {
			return deposit(id);
		}

		private Mono<Void> deposit(int id) {
			return this.client.sql("SELECT balance + 1 FROM account WHERE id = :id")
				.bind("id", id)
				.mapValue(Long.class)
				.one()
				.flatMap((balance) -> this.client.sql("UPDATE account SET balance = :balance WHERE id = :id")
					.bind("balance", balance)
					.bind("id", id)
					.then());
		}

	}

}
