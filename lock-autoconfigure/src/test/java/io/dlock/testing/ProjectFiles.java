package io.dlock.testing;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;

/**
 * Locates the files of the repository from the directory of any module.
 */
public final class ProjectFiles {

	private ProjectFiles() {
	}

	/** Returns the file with the given path, relative to the root of the repository. */
	public static Path resolve(String path) {
		Path directory = Path.of("").toAbsolutePath();
		while (!Files.exists(directory.resolve("mvnw"))) {
			directory = Objects.requireNonNull(directory.getParent(), "Tests must run inside the repository");
		}
		return directory.resolve(path);
	}

}
