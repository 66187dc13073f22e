package io.dlock.benchmarks;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.autoconfigure.DlockAutoConfiguration;

import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;

/**
 * Lets 30 processes request the same lock simultaneously and hold it for 50 ms each.
 * Prints when the last process acquires it, which is after 1,450 ms at best. The first
 * round measures cold JVMs, which is not possible with JMH.
 */
public final class BusyQueue {

	private static final int PROCESSES = 30;

	private static final int ROUNDS = 5;

	private static final int WORK_MILLIS = 50;

	private BusyQueue() {
	}

	/**
	 * Runs the benchmark.
	 * @param args the command-line arguments for each instance, such as
	 * {@code --spring.datasource.url=…}
	 */
	public static void main(String[] args) throws IOException {
		List<String> command = new ArrayList<>(List.of(ProcessHandle.current().info().command().orElseThrow(), "-cp",
				System.getProperty("java.class.path"), Instance.class.getName()));
		command.addAll(List.of(args));
		List<Process> instances = new ArrayList<>();
		try {
			for (int i = 0; i < PROCESSES; i++) {
				instances.add(new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start());
			}
			awaitTimes(instances);
			for (int round = 1; round <= ROUNDS; round++) {
				long start = System.nanoTime();
				for (Process instance : instances) {
					instance.getOutputStream().write('\n');
					instance.getOutputStream().flush();
				}
				List<Long> times = awaitTimes(instances);
				System.out.printf("Round %d: first acquisition after %d ms, last acquisition after %d ms%n", round,
						TimeUnit.NANOSECONDS.toMillis(times.get(0) - start),
						TimeUnit.NANOSECONDS.toMillis(times.get(PROCESSES - 1) - start));
			}
		}
		finally {
			instances.forEach(Process::destroy);
		}
	}

	/**
	 * Reads a {@link System#nanoTime()} value from each instance and sorts them. The
	 * values are comparable because the JVMs share the monotonic clock of the operating
	 * system.
	 */
	private static List<Long> awaitTimes(List<Process> instances) throws IOException {
		List<Long> times = new ArrayList<>();
		for (Process instance : instances) {
			String line = instance.inputReader().readLine();
			if (line == null || !line.matches("-?\\d+")) {
				throw new IllegalStateException("Unexpected output from an instance: " + line);
			}
			times.add(Long.parseLong(line));
		}
		return times.stream().sorted().toList();
	}

	/**
	 * A competing process. It prints its startup time, then acquires the lock for each
	 * line of input and prints the acquisition time.
	 */
	@ImportAutoConfiguration({ DataSourceAutoConfiguration.class, DlockAutoConfiguration.class })
	static final class Instance {

		public static void main(String[] args) throws IOException, InterruptedException {
			PrintStream results = System.out;
			System.setOut(System.err); // Keeps log output out of the results.
			try (ConfigurableApplicationContext context = new SpringApplicationBuilder(Instance.class)
				.web(WebApplicationType.NONE)
				.properties("spring.main.banner-mode=off", "dlock.store=jdbc")
				.run(args)) {
				LockRegistry locks = context.getBean(LockRegistry.class);
				BufferedReader rounds = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
				results.println(System.nanoTime());
				while (rounds.readLine() != null) {
					long acquiredAt;
					try (Lease lease = locks.obtain("busy").acquire()) {
						acquiredAt = System.nanoTime();
						Thread.sleep(WORK_MILLIS);
					}
					results.println(acquiredAt);
				}
			}
		}

	}

}
