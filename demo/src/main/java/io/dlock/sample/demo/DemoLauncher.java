package io.dlock.sample.demo;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;

import org.h2.tools.Server;

import org.springframework.core.io.ClassPathResource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.init.ResourceDatabasePopulator;
import org.springframework.util.StringUtils;

/**
 * Starts the demo: a {@linkplain DemoStore lock store}, an H2 database for the invoices,
 * and three instances of the sample application in separate JVMs. They all stop when the
 * launcher exits.
 */
public final class DemoLauncher {

	static final String JAVA = Path.of(System.getProperty("java.home"), "bin", "java").toString();

	private final List<Integer> ports = Ports.findFree(8080, 3);

	private final DemoStore store;

	private final List<String> arguments = new ArrayList<>();

	private final ProcessSupervisor supervisor = new ProcessSupervisor();

	private DemoLauncher(DemoStore store) {
		this.store = store;
	}

	public static void main(String[] args) throws Exception {
		new DemoLauncher(DemoStore.select(args)).run(args);
	}

	private void run(String... args) throws IOException, SQLException, InterruptedException {
		System.out.println("Lock store: " + this.store.description());
		this.arguments.addAll(List.of(args));
		this.arguments.addAll(startDatabase());
		this.arguments.add("--demo.store=" + this.store.description());
		this.arguments.add("--demo.ports=" + StringUtils.collectionToCommaDelimitedString(this.ports));
		// The page queries the other instances if the one that served it is killed.
		this.arguments.add("--management.endpoints.web.cors.allowed-origins=*");
		List<Process> instances = new ArrayList<>();
		for (int port : this.ports) {
			instances.add(this.supervisor.start(() -> instanceCommand(port)));
		}
		StringBuilder urls = new StringBuilder();
		for (int port : this.ports) {
			Ports.awaitOpen(port, instances.get(this.ports.indexOf(port)));
			urls.append("  http://localhost:").append(port).append('\n');
		}
		System.out.println("""

				Three instances of the sample application are running. Open any of them in your browser:

				%s
				Their locks are stored in %s. Press Ctrl-C to stop the demo.
				""".formatted(urls, this.store.description()));
		Thread.currentThread().join();
	}

	/** Starts the database and returns the arguments that connect an instance to it. */
	private static List<String> startDatabase() throws SQLException {
		System.setProperty("h2.bindAddress", "127.0.0.1");
		Server server = Server.createTcpServer("-tcpPort", "0", "-tcpDaemon", "-ifNotExists").start();
		String url = "jdbc:h2:tcp://127.0.0.1:%s/mem:demo;DB_CLOSE_DELAY=-1".formatted(server.getPort());
		new ResourceDatabasePopulator(new ClassPathResource("schema.sql"), new ClassPathResource("demo-schema.sql"))
			.execute(new DriverManagerDataSource(url, "sa", ""));
		return List.of("--spring.datasource.url=" + url, "--spring.datasource.username=sa");
	}

	private ProcessBuilder instanceCommand(int port) {
		List<String> command = new ArrayList<>();
		command.add(JAVA);
		command.addAll(ManagementFactory.getRuntimeMXBean().getInputArguments());
		command.addAll(this.store.jvmOptions());
		command.addAll(List.of("-XX:+UseSerialGC", PausingInvoicePrinter.JVM_OPTION, DemoInstance.class.getName(),
				"--server.port=" + port, "--dlock.instance-id=instance-" + (this.ports.indexOf(port) + 1)));
		command.addAll(this.arguments);
		ProcessBuilder builder = new ProcessBuilder(command).redirectOutput(ProcessBuilder.Redirect.INHERIT)
			.redirectError(ProcessBuilder.Redirect.INHERIT);
		builder.environment().put("CLASSPATH", System.getProperty("java.class.path"));
		return builder;
	}

}
