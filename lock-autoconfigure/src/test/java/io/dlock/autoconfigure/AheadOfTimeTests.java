package io.dlock.autoconfigure;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

import io.dlock.testing.RedisServer;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for an application that is processed ahead of time and runs on the JVM.
 */
@Tag("slow")
class AheadOfTimeTests {

	private static final List<String> OUTPUT = List.of("leads adm", "scheduled: hourly",
			"order: Optional[orders:EU:42]", "order without the lock: Optional.empty");

	private static ProcessedApplication application;

	@BeforeAll
	static void process(@TempDir Path folder) throws IOException {
		application = ProcessedApplication.of(AheadOfTimeApplication.class, folder);
	}

	@Test
	void addressIsResolvedAtRuntime() throws Exception {
		for (String prefix : List.of("--dlock.", "--spring.data.redis.")) {
			// Each run needs a fresh Redis, or the hourly job would be skipped.
			try (RedisServer redis = RedisServer.start()) {
				assertThat(application.run(prefix + "host=" + redis.host(), prefix + "port=" + redis.port()))
					.containsAll(OUTPUT)
					.anyMatch((line) -> line.contains("Storing locks in Redis at " + redis.address() + ","));
			}
		}
	}

	/** As with the JDBC starter, {@code dlock.store} is not set at runtime. */
	@Test
	void jdbcStoreIsSupported(@TempDir Path folder) throws Exception {
		assertThat(ProcessedApplication.of(AheadOfTimeApplication.class, folder, "--dlock.store=jdbc").run())
			.containsAll(OUTPUT)
			.anyMatch((line) -> line.contains("Storing locks in database table"));
	}

	@Test
	void storeIsSelectedAtBuildTime(@TempDir Path folder) throws Exception {
		ProcessedApplication local = ProcessedApplication.of(AheadOfTimeApplication.class, folder,
				"--dlock.store=memory");
		assertThat(local.run("--dlock.store=memory")).containsAll(OUTPUT);
		assertThat(local.run())
			.anyMatch((line) -> line
				.startsWith("The store cannot be changed after auto-configuration has selected it (memory)"))
			.doesNotContainAnyElementsOf(OUTPUT);
		assertThat(application.run("--dlock.store=memory"))
			.anyMatch((line) -> line
				.startsWith("The store cannot be changed after auto-configuration has selected it (redis)"))
			.doesNotContainAnyElementsOf(OUTPUT);
	}

	@Test
	void dlockCannotBeDisabledAtRuntime() throws Exception {
		assertThat(application.run("--dlock.enabled=false"))
			.anyMatch((line) -> line.contains("Ahead-of-time processing enabled dlock"));
	}

	@Test
	void fenceTableIsResolvedAtRuntime() throws Exception {
		assertThat(application.run("--dlock.fence.table=tokens", "--dlock.jdbc.initialize-schema=never"))
			.anyMatch((line) -> line.contains("'tokens' for configuration property 'dlock.fence.table'"))
			.doesNotContainAnyElementsOf(OUTPUT);
	}

}
