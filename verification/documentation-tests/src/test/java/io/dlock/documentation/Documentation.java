package io.dlock.documentation;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

import io.dlock.testing.ProjectFiles;

/**
 * Provides access to the top-level pages, the READMEs and the pages in {@code docs}.
 */
final class Documentation {

	private static final Path ROOT = ProjectFiles.resolve("");

	private static final Pattern SNIPPET = Pattern.compile("(?m)^(?:<!-- (.+) -->\n)?```(\\w+)\n([\\s\\S]*?)^```$");

	private Documentation() {
	}

	/**
	 * Reads a page.
	 * @param name the path, relative to the project root
	 */
	static String page(String name) {
		return read(ROOT.resolve(name));
	}

	/**
	 * Returns the code blocks in the given language, from all pages.
	 */
	static List<Snippet> snippets(String language) {
		return pages().stream().flatMap((page) -> snippets(page, language)).toList();
	}

	/**
	 * Returns the code block that follows a comment such as {@code <!-- ini: name -->}.
	 */
	static String snippet(String language, String name) {
		return snippets(language).stream()
			.filter((snippet) -> snippet.marker().equals(language + ": " + name))
			.findFirst()
			.orElseThrow()
			.text();
	}

	static List<Path> pages() {
		Stream<Path> others = Stream
			.of("README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "verification/README.md",
					"verification/benchmarks/README.md", "verification/model/README.md", "verification/races/README.md",
					"verification/stacks/README.md", "sample-app/README.md", "demo/README.md")
			.map(ROOT::resolve);
		return Stream.concat(others, pagesIn(ROOT.resolve("docs")).stream()).toList();
	}

	/**
	 * Skips the dependencies of the site, which come with Markdown files of their own.
	 */
	private static List<Path> pagesIn(Path directory) {
		List<Path> pages = new ArrayList<>();
		try (Stream<Path> entries = Files.list(directory)) {
			for (Path entry : entries.sorted().toList()) {
				if (entry.toString().endsWith(".md")) {
					pages.add(entry);
				}
				else if (Files.isDirectory(entry) && !entry.endsWith("node_modules")) {
					pages.addAll(pagesIn(entry));
				}
			}
			return pages;
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
	}

	private static Stream<Snippet> snippets(Path page, String language) {
		String text = read(page);
		return SNIPPET.matcher(text).results().filter((match) -> match.group(2).equals(language)).map((match) -> {
			long line = text.substring(0, match.start()).lines().count() + 1;
			String marker = (match.group(1) != null) ? match.group(1) : "";
			return new Snippet(page.getFileName() + ":" + line, marker, match.group(3));
		});
	}

	static String read(Path page) {
		try {
			return Files.readString(page);
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
	}

	/**
	 * A code block.
	 *
	 * @param location the file name and line number
	 * @param marker the content of the HTML comment that precedes the block, or empty
	 * @param text the code
	 */
	record Snippet(String location, String marker, String text) {

		@Override
		public String toString() {
			return this.location;
		}

	}

}
