package io.dlock.stacks.adapter;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

import com.zaxxer.hikari.HikariDataSource;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.jdbc.DatabaseDriver;
import org.springframework.context.annotation.Bean;

/**
 * Configures the driver of ShardingSphere-JDBC, with one database per shard.
 */
public class ShardingSphereConfiguration {

	@Bean
	HikariDataSource dataSource(@Value("${shop.shard-urls}") String[] urls) throws IOException {
		StringBuilder yaml = new StringBuilder("dataSources:\n");
		for (int i = 0; i < urls.length; i++) {
			yaml.append("""
					  ds%s:
					    dataSourceClassName: com.zaxxer.hikari.HikariDataSource
					    driverClassName: %s
					    jdbcUrl: '%s'
					    username: dlock
					    minimumIdle: 1
					    maximumPoolSize: 2
					""".formatted(i, DatabaseDriver.fromJdbcUrl(urls[i]).getDriverClassName(), urls[i]));
		}
		yaml.append("""
				rules:
				- !SHARDING
				  tables:
				    account:
				      actualDataNodes: 'ds${0..%s}.account'
				      databaseStrategy: {standard: {shardingColumn: id, shardingAlgorithmName: byId}}
				  shardingAlgorithms:
				    byId: {type: INLINE, props: {algorithm-expression: 'ds${id %% %s}'}}
				""".formatted(urls.length - 1, urls.length));
		Path file = Files.writeString(Files.createTempFile(Path.of("").toAbsolutePath(), "shards", ".yaml"), yaml);
		HikariDataSource pool = new HikariDataSource();
		pool.setDriverClassName("org.apache.shardingsphere.driver.ShardingSphereDriver");
		pool.setJdbcUrl("jdbc:shardingsphere:absolutepath:" + file);
		pool.setMaximumPoolSize(2);
		return pool;
	}

}
