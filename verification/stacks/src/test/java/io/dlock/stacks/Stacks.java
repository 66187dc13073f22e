package io.dlock.stacks;

import java.util.List;

import io.dlock.stacks.adapter.AgroalConfiguration;
import io.dlock.stacks.adapter.AtomikosConfiguration;
import io.dlock.stacks.adapter.C3p0Configuration;
import io.dlock.stacks.adapter.DatabaseClientAccounts;
import io.dlock.stacks.adapter.DynamicDataSourceConfiguration;
import io.dlock.stacks.adapter.EclipseLinkConfiguration;
import io.dlock.stacks.adapter.ExposedAccounts;
import io.dlock.stacks.adapter.JdbcClientAccounts;
import io.dlock.stacks.adapter.JdbiAccounts;
import io.dlock.stacks.adapter.JooqAccounts;
import io.dlock.stacks.adapter.JpaAccounts;
import io.dlock.stacks.adapter.MyBatisFlexAccounts;
import io.dlock.stacks.adapter.MyBatisPlusAccounts;
import io.dlock.stacks.adapter.R2dbcConfiguration;
import io.dlock.stacks.adapter.SeataConfiguration;
import io.dlock.stacks.adapter.ShardingSphereConfiguration;
import io.dlock.stacks.adapter.SpringBatch;
import io.dlock.stacks.adapter.SpringDataJdbcAccounts;
import io.dlock.stacks.adapter.SpringDataR2dbcAccounts;
import io.dlock.stacks.application.ReactiveShop;

/**
 * The stacks on which all scenarios run. Each name is a row of the table in
 * {@code docs/transactions.md}.
 */
final class Stacks {

	static final List<Stack> ALL = List.of(

			new Stack("`JdbcClient`, ShardingSphere-JDBC")
				.libraries("spring-boot-starter-jdbc", "shardingsphere-jdbc", "shardingsphere-authority-simple",
						"shardingsphere-infra-data-source-pool-hikari", "shardingsphere-infra-url-absolutepath",
						"shardingsphere-parser-sql-engine-mysql", "shardingsphere-parser-sql-engine-postgresql",
						"shardingsphere-sharding-core", "shardingsphere-standalone-mode-repository-memory")
				.beans(JdbcClientAccounts.class, ShardingSphereConfiguration.class)
				.shards(10),

			new Stack("`JdbcClient`, Spring Batch").libraries("spring-boot-starter-jdbc", "spring-boot-starter-batch")
				.beans(JdbcClientAccounts.class, SpringBatch.class),

			new Stack("`JdbcClient`, c3p0, OpenTelemetry")
				.libraries("spring-boot-starter-jdbc", "c3p0", "opentelemetry-jdbc")
				.without("HikariCP")
				.beans(JdbcClientAccounts.class, C3p0Configuration.class),

			new Stack("`JdbcClient`, datasource-micrometer, JDBC store").locksInDatabase()
				.libraries("datasource-micrometer-spring-boot", "spring-boot-micrometer-observation")
				.beans(JdbcClientAccounts.class),

			new Stack("`JdbcClient`, Seata, JDBC store").locksInDatabase()
				.libraries("seata-all", "druid", "netty-handler", "jackson-databind")
				.beans(JdbcClientAccounts.class, SeataConfiguration.class)
				.properties("dlock.jdbc.data-source=pool"),

			new Stack("Spring Data JDBC, Commons DBCP2").libraries("spring-boot-starter-data-jdbc", "commons-dbcp2")
				.without("HikariCP")
				.beans(SpringDataJdbcAccounts.class),

			new Stack("jOOQ, P6Spy").libraries("spring-boot-starter-jooq", "p6spy-spring-boot-starter")
				.beans(JooqAccounts.class),

			new Stack("MyBatis-Plus, Druid with its firewall")
				.libraries("mybatis-plus-spring-boot4-starter", "druid-spring-boot-4-starter")
				.beans(MyBatisPlusAccounts.class)
				.properties("spring.datasource.druid.filters=stat,wall"),

			new Stack("MyBatis-Plus, dynamic-datasource")
				.libraries("mybatis-plus-spring-boot4-starter", "dynamic-datasource-spring-boot4-starter")
				.beans(MyBatisPlusAccounts.class, DynamicDataSourceConfiguration.class)
				.properties("spring.datasource.dynamic.datasource.master.url=${shop.other-url}",
						"spring.datasource.dynamic.datasource.shop.url=${shop.url}"),

			new Stack("Jdbi, Agroal").libraries("spring-boot-starter-jdbc", "jdbi3-spring", "agroal-pool")
				.without("HikariCP")
				.beans(JdbiAccounts.class, AgroalConfiguration.class),

			new Stack("MyBatis-Flex").libraries("spring-boot-starter-jdbc", "mybatis-flex-spring")
				.beans(MyBatisFlexAccounts.class),

			new Stack("Exposed").libraries("spring-boot-starter-jdbc", "spring7-transaction", "exposed-jdbc")
				.beans(ExposedAccounts.class),

			new Stack("Hibernate").libraries("spring-boot-starter-data-jpa").beans(JpaAccounts.class),

			new Stack("Hibernate, lazy connections, JDBC store").locksInDatabase()
				.libraries("spring-boot-starter-data-jpa")
				.beans(JpaAccounts.class)
				.properties("spring.datasource.connection-fetch=lazy"),

			new Stack("Hibernate, HikariCP without auto-commit").libraries("spring-boot-starter-data-jpa")
				.beans(JpaAccounts.class)
				.properties("spring.datasource.hikari.auto-commit=false",
						"spring.jpa.properties.hibernate.connection.provider_disables_autocommit=true"),

			// Both instances run in one JVM, where they share the cache.
			new Stack("Hibernate, a second-level cache that all instances share")
				.libraries("spring-boot-starter-data-jpa", "hibernate-jcache", "jcache")
				.beans(JpaAccounts.class)
				.properties("spring.jpa.properties.hibernate.javax.cache.missing_cache_strategy=create",
						"spring.jpa.properties.hibernate.cache.default_cache_concurrency_strategy=read-write"),

			new Stack("Hibernate, Atomikos")
				.libraries("spring-boot-starter-data-jpa", "transactions-jta", "transactions-jdbc")
				.beans(JpaAccounts.class, AtomikosConfiguration.class),

			new Stack("EclipseLink without its shared cache, Tomcat JDBC")
				.libraries("spring-boot-starter-jdbc", "spring-orm", "org.eclipse.persistence.jpa", "tomcat-jdbc")
				.without("HikariCP")
				.beans(JpaAccounts.class, EclipseLinkConfiguration.class),

			new Stack("R2DBC with `DatabaseClient`")
				.libraries("spring-boot-starter-r2dbc", "r2dbc-postgresql", "r2dbc-mysql")
				.shop(ReactiveShop.class)
				.beans(DatabaseClientAccounts.class, R2dbcConfiguration.class),

			new Stack("Spring Data R2DBC without a pool")
				.libraries("spring-boot-starter-data-r2dbc", "r2dbc-postgresql", "r2dbc-mysql")
				.without("r2dbc-pool")
				.shop(ReactiveShop.class)
				.beans(SpringDataR2dbcAccounts.class, R2dbcConfiguration.class)

	);

	private Stacks() {
	}

}
