package io.dlock.internal.store.jdbc;

import java.util.List;

import org.apache.tomcat.jdbc.pool.DataSource;
import org.junit.jupiter.api.Test;

import org.springframework.jdbc.core.JdbcTemplate;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link UnpooledDataSource} with settings that only recent versions of
 * Tomcat's pool have.
 */
class TomcatPoolTests {

	@Test
	void connectionIsInitializedLikeThoseOfPool() {
		DataSource pool = new DataSource();
		pool.setDriverClassName("org.h2.Driver");
		pool.setUrl("jdbc:h2:mem:");
		pool.setInitSQL("SET @c = 'c'");
		pool.setInitSQLs(List.of("SET @a = 'a'", "SET @b = 'b'"));
		String query = "SELECT CONCAT(@a, @b, @c)";
		try {
			assertThat(new JdbcTemplate(pool).queryForObject(query, String.class)).isEqualTo("ab");
			assertThat(new JdbcTemplate(new UnpooledDataSource(pool)).queryForObject(query, String.class))
				.isEqualTo("ab");
		}
		finally {
			pool.close();
		}
	}

}
