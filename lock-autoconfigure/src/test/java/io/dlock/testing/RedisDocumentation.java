package io.dlock.testing;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Reads the configuration that {@code docs/operations/redis.md} recommends.
 */
public final class RedisDocumentation {

	private static final Path FILE = ProjectFiles.resolve("docs/operations/redis.md");

	private RedisDocumentation() {
	}

	/**
	 * Returns the ACL user from the code block that follows a marker.
	 * @return the user's name, followed by its rules
	 */
	public static List<String> user(String marker) throws IOException {
		List<String> lines = Files.readAllLines(FILE);
		int begin = lines.indexOf(marker);
		List<String> block = lines.subList(begin + 2,
				begin + 2 + lines.subList(begin + 2, lines.size()).indexOf("```"));
		String user = block.stream().filter((line) -> line.startsWith("user ")).findFirst().orElseThrow();
		return List.of(user.substring("user ".length()).split(" ", -1));
	}

}
