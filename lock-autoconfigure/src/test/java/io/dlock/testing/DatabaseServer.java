package io.dlock.testing;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

import org.awaitility.Awaitility;
import org.h2.tools.Server;
import org.jspecify.annotations.Nullable;
import org.opentest4j.TestAbortedException;

import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.context.annotation.Configuration;

import static org.mockito.Mockito.mock;

/**
 * A database server that several processes can share. By default it is PostgreSQL, as a
 * child process if it is installed and otherwise in a container. Without either, H2 runs
 * in this JVM. The caller must close the server.
 * <p>
 * With {@code -Ddatabase=postgres}, {@code mysql}, {@code mariadb} or {@code h2}, the job
 * and transaction tests store their locks in that database instead of Redis.
 */
public final class DatabaseServer implements AutoCloseable {

	/** The reason for skipping a test that cannot fall back to H2. */
	public static final String NO_POSTGRES = "Requires PostgreSQL: install Docker or PostgreSQL";

	/** Defaults to the major version that CI installs from Debian. */
	private static final String POSTGRES_IMAGE = System.getProperty("dlock.test.postgres-image", "postgres:15-alpine");

	private static final int POSTGRES_PORT = 5432;

	private static final String INITDB_OPTIONS = "--encoding=UTF8 --locale=C --no-sync";

	private static final Path DEBIAN_FOLDER = Path.of("/usr/lib/postgresql");

	private static final String USER = "dlock";

	/** A placeholder that skips any test that uses it. */
	public static final RedisServer NO_REDIS = mock(RedisServer.class, (call) -> {
		throw new TestAbortedException(RedisServer.isAvailable() ? "Requires locks in Redis: run without -Ddatabase"
				: RedisServer.NOT_AVAILABLE);
	});

	private final ServerProcess pgBouncer = new ServerProcess();

	private final int port = RedisServer.freePort();

	private final ManagedServer process;

	private @Nullable Server h2;

	/** The subprotocol of the JDBC URL. */
	private String kind = "postgresql";

	/** The command that starts the server, and restarts it after a crash. */
	private List<String> command = List.of();

	private DatabaseServer(boolean inContainer) {
		this.process = inContainer ? postgresContainer(this.port) : new ServerProcess();
	}

	/** Uses trust authentication, because tests create roles that have no password. */
	private static ServerContainer postgresContainer(int port) {
		return new ServerContainer(POSTGRES_IMAGE, port, POSTGRES_PORT,
				Map.of("POSTGRES_USER", USER, "POSTGRES_PASSWORD", USER, "POSTGRES_DB", "postgres",
						"POSTGRES_HOST_AUTH_METHOD", "trust", "POSTGRES_INITDB_ARGS", INITDB_OPTIONS));
	}

	/** Returns whether tests that support both stores use a database for their locks. */
	public static boolean isSelected() {
		return System.getProperty("database") != null || !RedisServer.isAvailable();
	}

	/** Starts the selected database and waits until it is ready. */
	public static DatabaseServer start() {
		return start(System.getProperty("database", "postgres"));
	}

	/** Returns whether {@code start("postgres")} starts PostgreSQL rather than H2. */
	static boolean hasPostgres() throws IOException {
		return postgresPrograms() != null || ServerContainer.isAvailable();
	}

	/** Returns whether MariaDB is installed. */
	static boolean hasMariaDb() {
		return ServerProcess.find("mariadbd").findFirst().isPresent();
	}

	/** Returns whether MySQL is installed. */
	static boolean hasMySql() {
		return findMySql().isPresent();
	}

	/** Returns whether PgBouncer is installed. */
	static boolean hasPgBouncer() {
		return ServerProcess.find("pgbouncer").findFirst().isPresent();
	}

	/** Finds MySQL's {@code mysqld}, ignoring MariaDB's symbolic link of that name. */
	private static Optional<Path> findMySql() {
		return ServerProcess.find("mysqld").filter((program) -> {
			try {
				return program.toRealPath().endsWith("mysqld");
			}
			catch (IOException ex) {
				throw new UncheckedIOException(ex);
			}
		}).findFirst();
	}

	public static DatabaseServer start(String database) {
		try {
			Path programs = database.equals("postgres") ? postgresPrograms() : null;
			boolean inContainer = database.equals("postgres") && programs == null && ServerContainer.isAvailable();
			DatabaseServer server = new DatabaseServer(inContainer);
			if (programs != null) {
				server.startPostgres(programs);
			}
			else if (inContainer) {
				server.startPostgresContainer();
			}
			else if (database.equals("mariadb")) {
				server.startMariaDb();
			}
			else if (database.equals("mysql")) {
				server.startMySql();
			}
			else {
				server.startH2();
			}
			System.out.println("Testing with " + server + (inContainer ? " in a container" : ""));
			return server;
		}
		catch (IOException | SQLException ex) {
			throw new IllegalStateException(ex);
		}
	}

	/**
	 * Returns the directory of {@code postgres}, which Debian does not add to the PATH.
	 */
	private static @Nullable Path postgresPrograms() throws IOException {
		if (!ServerSource.selected().allowsInstalledServers()) {
			return null;
		}
		List<Path> folders = new ArrayList<>();
		if (Files.isDirectory(DEBIAN_FOLDER)) {
			try (Stream<Path> versions = Files.list(DEBIAN_FOLDER)) {
				versions.map((version) -> version.resolve("bin"))
					.sorted(Comparator.reverseOrder())
					.forEach(folders::add);
			}
		}
		ServerProcess.find("initdb").map(Path::getParent).forEach(folders::add);
		return folders.stream()
			.filter((folder) -> Files.isExecutable(folder.resolve("initdb"))
					&& Files.isExecutable(folder.resolve("postgres")))
			.findFirst()
			.orElse(null);
	}

	private void startPostgres(Path programs) throws IOException {
		List<String> command = new ArrayList<>();
		if (System.getProperty("user.name").equals("root")) {
			// PostgreSQL cannot run as root, so use the account that its package creates.
			Path folder = ((ServerProcess) this.process).folder();
			Files.setOwner(folder,
					folder.getFileSystem().getUserPrincipalLookupService().lookupPrincipalByName("postgres"));
			command.addAll(List.of("setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups"));
		}
		command.addAll(List.of("sh", "-c", """
				[ -d data ] || "$0/initdb" --pgdata=data --username=%s --auth=trust %s &&
				exec "$0/postgres" -D data -h 127.0.0.1 -p %d -k '' -F
				""".formatted(USER, INITDB_OPTIONS, this.port), programs.toString()));
		this.command = command;
		restart();
	}

	private void startPostgresContainer() {
		this.command = List.of("-c", "fsync=off");
		restart();
	}

	private void startMariaDb() {
		if (!hasMariaDb()) {
			throw new TestAbortedException("MariaDB is not installed");
		}
		start("mariadb", "mariadbd", "mariadb-install-db $options --skip-test-db >/dev/null");
	}

	private void startMySql() {
		Path program = findMySql().orElseThrow(() -> new TestAbortedException("MySQL is not installed"));
		start("mysql", program.toString(), "$0 $options --initialize-insecure");
	}

	private void start(String kind, String program, String installation) {
		this.kind = kind;
		this.command = List.of("sh", "-c",
				"""
						export TMPDIR="$PWD"; options="--no-defaults --user=$(id -un) --datadir=$PWD/data"
						[ -d data ] || %s || exit
						printf '%%s;\\n' 'CREATE USER IF NOT EXISTS %s' 'GRANT ALL ON *.* TO %2$s WITH GRANT OPTION' >users.sql
						exec $0 $options --init-file="$PWD/users.sql" --bind-address=127.0.0.1 --port=%d --socket="$PWD/socket" \
							--innodb-flush-log-at-trx-commit=2 --loose-mysqlx=OFF
						"""
					.formatted(installation, USER, this.port),
				program);
		restart();
	}

	/** Simulates a crash of the server. */
	public void crash() {
		this.process.signal(this.kind.equals("postgresql") ? "QUIT" : "KILL");
		Awaitility.await().until(() -> !this.process.isAlive());
	}

	public void restart() {
		this.process.start(this.command);
		this.process.awaitReady(this::isReady);
	}

	/** Enables asynchronous commits, so that a crash loses up to a second of them. */
	public void enableAsynchronousCommit() {
		if (this.kind.equals("postgresql")) {
			execute("ALTER SYSTEM SET synchronous_commit = off", "ALTER SYSTEM SET wal_writer_delay = '1s'",
					"SELECT pg_reload_conf()");
		}
		else {
			execute("SET GLOBAL innodb_flush_log_at_trx_commit = 0");
		}
	}

	private void startH2() throws SQLException {
		this.kind = "h2";
		this.h2 = Server.createTcpServer("-tcpPort", Integer.toString(this.port), "-ifNotExists").start();
	}

	private boolean isReady() {
		try {
			connect().close();
			return true;
		}
		catch (SQLException ex) {
			return false;
		}
	}

	/** Returns the server's log. */
	public String log() {
		return this.process.output();
	}

	public int port() {
		return this.port;
	}

	public String url() {
		String address = "://127.0.0.1:" + this.port + "/";
		return "jdbc:" + switch (this.kind) {
			case "h2" -> "h2:tcp" + address + "mem:" + this.port + ";DB_CLOSE_DELAY=-1;LOCK_TIMEOUT=60000";
			case "postgresql" -> "postgresql" + address + "postgres";
			default -> this.kind + address + "test?createDatabaseIfNotExist=true";
		};
	}

	/** Starts PgBouncer in transaction mode and returns its URL. */
	public String throughPgBouncer() {
		int proxy = RedisServer.freePort();
		this.pgBouncer.start(List.of("sh", "-c",
				"""
						printf '%%s\\n' '[databases]' 'postgres = host=127.0.0.1 port=%d user=%s' '[pgbouncer]' 'auth_type = any' \\
							'listen_addr = 127.0.0.1' 'listen_port = %d' 'unix_socket_dir =' 'pool_mode = transaction' >bouncer.ini
						chmod 755 . && exec pgbouncer $([ "$(id -u)" != 0 ] || echo -u postgres) bouncer.ini
						"""
					.formatted(this.port, USER, proxy)));
		String url = url().replace(":" + this.port, ":" + proxy);
		this.pgBouncer.awaitReady(() -> {
			try {
				DriverManager.getConnection(url, USER, "").close();
				return true;
			}
			catch (SQLException ex) {
				return false;
			}
		});
		return url;
	}

	/** Returns the properties of an application that uses this database. */
	public List<String> properties() {
		return properties(isSelected());
	}

	/** Returns the properties of an application, with its locks here or in Redis. */
	public List<String> properties(boolean hasLocks) {
		return List.of("spring.datasource.url=" + url(), "spring.datasource.username=" + USER,
				"spring.autoconfigure.exclude=", "spring.main.sources=" + Client.class.getName(),
				"dlock.store=" + (hasLocks ? "jdbc" : "redis"));
	}

	/** Executes each statement in a separate transaction. */
	public void execute(String... statements) {
		try (Connection connection = connect(); Statement statement = connection.createStatement()) {
			for (String sql : statements) {
				statement.execute(sql);
			}
		}
		catch (SQLException ex) {
			throw new IllegalStateException(ex);
		}
	}

	/** Returns the integer that a query selects. */
	public int queryForInt(String query) {
		try (Connection connection = connect();
				Statement statement = connection.createStatement();
				ResultSet row = statement.executeQuery(query)) {
			row.next();
			return row.getInt(1);
		}
		catch (SQLException ex) {
			throw new IllegalStateException(ex);
		}
	}

	/** Opens a connection, which the caller must close. */
	public Connection connect() throws SQLException {
		return DriverManager.getConnection(url(), USER, "");
	}

	/**
	 * Stops the server with SIGQUIT, because SIGKILL leaks PostgreSQL's shared memory.
	 */
	@Override
	public void close() {
		try {
			if (this.h2 != null) {
				this.h2.stop();
			}
			if (this.process.isAlive()) {
				this.process.signal("QUIT");
				Awaitility.await().until(() -> !this.process.isAlive());
			}
		}
		finally {
			this.pgBouncer.close();
			this.process.close();
		}
	}

	@Override
	public String toString() {
		return this.kind + " at 127.0.0.1:" + this.port;
	}

	/** An application with a {@code DataSource}. */
	@Configuration(proxyBeanMethods = false)
	@ImportAutoConfiguration(DataSourceAutoConfiguration.class)
	static class Client {

	}

}
