package io.dlock.sample.demo;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Obtains Redis from conda-forge. The demo shares the installation with the tests, and
 * runs their installer from its source file so that it does not depend on them.
 */
final class CondaInstaller {

	static final String SOURCE_FILE = "verification/fixtures/src/main/java/io/dlock/testing/CondaRedis.java";

	private CondaInstaller() {
	}

	/** Returns the path of the server's executable, installing it first if necessary. */
	static String obtainServer() throws UnavailableException, IOException, InterruptedException {
		Path checkout = findCheckout();
		try (ProcessSupervisor supervisor = new ProcessSupervisor()) {
			Process installer = supervisor.start(() -> new ProcessBuilder(DemoLauncher.JAVA, "-XX:TieredStopAtLevel=1",
					checkout.resolve(SOURCE_FILE).toString(), checkout.toString())
				.redirectError(ProcessBuilder.Redirect.INHERIT));
			// The JVM may print lines of its own first.
			String result = installer.inputReader().lines().reduce("the installer failed", (previous, line) -> line);
			if (installer.waitFor() != 0) {
				throw new UnavailableException(result);
			}
			return result;
		}
	}

	private static Path findCheckout() throws UnavailableException {
		for (Path directory = Path.of("").toAbsolutePath(); directory != null; directory = directory.getParent()) {
			if (Files.exists(directory.resolve(SOURCE_FILE))) {
				return directory;
			}
		}
		throw new UnavailableException("the demo is not running in a clone of the dlock repository");
	}

}
