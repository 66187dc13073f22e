package io.dlock.sample.demo;

import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.stream.Stream;

import static org.junit.jupiter.api.Assumptions.abort;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

/**
 * Locates executables on the {@code PATH} and skips the current test if one is missing.
 */
final class Programs {

	private Programs() {
	}

	static Path redisServer() {
		String reason = "Requires a local Redis: install redis-server or valkey-server 7.0+";
		assumeTrue(System.getProperty("dlock.test.servers", "auto").equals("auto"), reason);
		return firstOnPath("redis-server", "valkey-server").or(Programs::redisFromCondaForge)
			.orElseGet(() -> abort(reason));
	}

	private static Optional<Path> redisFromCondaForge() {
		try {
			return Optional.of(Path.of(CondaInstaller.obtainServer()));
		}
		catch (Exception ex) {
			return Optional.empty();
		}
	}

	/** Returns the first program on the PATH that has one of these names. */
	static Path find(String... names) {
		return firstOnPath(names).orElseGet(() -> abort(names[0] + " is not installed"));
	}

	private static Optional<Path> firstOnPath(String... names) {
		return Stream.of(names)
			.flatMap((name) -> Stream.of(System.getenv("PATH").split(File.pathSeparator))
				.map((directory) -> Path.of(directory, name)))
			.filter(Files::isExecutable)
			.findFirst();
	}

}
