package io.dlock.internal.job;

import java.time.Duration;

import io.dlock.internal.store.JdbcStores;
import io.dlock.internal.store.StoreClient;
import io.dlock.internal.store.StoreEpoch;
import io.dlock.internal.store.jdbc.JdbcLockStore;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.SchemaScripts;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.jdbc.datasource.DriverManagerDataSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that a database's dataset ID tells a failover, which can lose executions, from a
 * restart.
 */
@Tag("slow")
class DatabaseEpochTests {

	@Test
	void promotionChangesDatasetOfPostgres() {
		try (DatabaseServer server = DatabaseServer.start("postgres")) {
			SchemaScripts.run(dataSource(server));
			StoreEpoch first = epoch(server);
			server.crash();
			server.restart();
			StoreEpoch restarted = epoch(server);
			assertThat(restarted.runId()).isNotEqualTo(first.runId());
			assertThat(restarted.datasetId()).isEqualTo(first.datasetId()).isEmpty();

			server.execute("DO $$ BEGIN EXECUTE format('COPY (SELECT 1) TO %L',"
					+ " current_setting('data_directory') || '/standby.signal'); END $$");
			server.crash();
			server.restart();
			server.execute("SELECT pg_promote()");
			assertThat(epoch(server).datasetId()).isEqualTo("00000002");
		}
	}

	@Test
	@Tag("weekly")
	void serverIdIsDatasetOfMariaDb() {
		try (DatabaseServer server = DatabaseServer.start("mariadb")) {
			SchemaScripts.run(dataSource(server));
			assertThat(epoch(server).datasetId()).isEmpty();
			server.execute("SET GLOBAL server_id = 2");
			assertThat(epoch(server).datasetId()).isEqualTo("2");
		}
	}

	private static StoreEpoch epoch(DatabaseServer server) {
		JdbcLockStore store = new JdbcLockStore(JdbcStores.settings(dataSource(server), Duration.ofSeconds(30)));
		try (StoreClient client = StoreClient.start("reader", store)) {
			return client.describe("job").epoch();
		}
	}

	private static DriverManagerDataSource dataSource(DatabaseServer server) {
		return new DriverManagerDataSource(server.url(), "dlock", "");
	}

}
