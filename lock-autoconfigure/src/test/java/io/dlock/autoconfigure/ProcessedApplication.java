package io.dlock.autoconfigure;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

import javax.tools.DiagnosticCollector;
import javax.tools.JavaCompiler;
import javax.tools.JavaFileObject;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;

import io.dlock.testing.application.TestApplicationProcess;

import org.springframework.boot.SpringApplicationAotProcessor;
import org.springframework.context.aot.AbstractAotProcessor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.contentOf;

/**
 * An application that is processed ahead of time and compiled, as in a build.
 */
final class ProcessedApplication {

	private final Class<?> application;

	private final Path folder;

	private ProcessedApplication(Class<?> application, Path folder) {
		this.application = application;
		this.folder = folder;
	}

	static ProcessedApplication of(Class<?> application, Path folder, String... args) throws IOException {
		new SpringApplicationAotProcessor(application,
				AbstractAotProcessor.Settings.builder()
					.sourceOutput(folder.resolve("sources"))
					.resourceOutput(folder.resolve("resources"))
					.classOutput(folder.resolve("classes"))
					.groupId("io.dlock")
					.artifactId("processed")
					.build(),
				args)
			.process();
		compile(folder);
		return new ProcessedApplication(application, folder);
	}

	private static void compile(Path folder) throws IOException {
		JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
		DiagnosticCollector<JavaFileObject> diagnostics = new DiagnosticCollector<>();
		List<String> options = List.of("-classpath", System.getProperty("java.class.path"), "-proc:none", "-nowarn",
				"-d", folder.resolve("classes").toString());
		try (StandardJavaFileManager files = compiler.getStandardFileManager(diagnostics, null, null);
				Stream<Path> paths = Files.walk(folder.resolve("sources"))) {
			List<Path> sources = paths.filter(Files::isRegularFile).toList();
			boolean compiled = compiler
				.getTask(null, files, diagnostics, options, null, files.getJavaFileObjectsFromPaths(sources))
				.call();
			assertThat(compiled).as("%s", diagnostics.getDiagnostics()).isTrue();
		}
	}

	/**
	 * Runs the application in a separate process and returns its output lines.
	 */
	List<String> run(String... args) throws IOException, InterruptedException {
		List<String> command = new ArrayList<>(List
			.of(Path.of(System.getProperty("java.home"), "bin", "java").toString(), "-Dspring.aot.enabled=true"));
		command.addAll(TestApplicationProcess.QUICK_START);
		command.add("-Ddlock.store="); // Overrides DefaultStoreInitializer.
		command.addAll(List.of("-cp", classPath(), this.application.getName()));
		command.addAll(List.of(args));
		Path output = this.folder.resolve("output");
		Process process = new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(output.toFile()).start();
		try {
			boolean ended = process.waitFor(2, TimeUnit.MINUTES);
			List<String> lines = contentOf(output.toFile()).lines().toList();
			assertThat(ended).as("exited: %s", lines).isTrue();
			return lines;
		}
		finally {
			process.destroyForcibly();
		}
	}

	private String classPath() {
		return String.join(File.pathSeparator, this.folder.resolve("classes").toString(),
				this.folder.resolve("resources").toString(), System.getProperty("java.class.path"));
	}

}
