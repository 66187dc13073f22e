package io.dlock.stacks;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Selects the jars of some of this module's dependencies, with everything that they
 * depend on. Dependencies are named by their artifact ID. Maven writes the two files that
 * this class reads.
 */
final class ClassPath {

	/** Matches the indentation, the group and the artifact in a line of the tree. */
	private static final Pattern NODE = Pattern.compile("^([|+\\\\ -]+)\\(?([\\w.-]+:[\\w.-]+):", Pattern.MULTILINE);

	private static final Pattern FILE = Pattern
		.compile("^ +([\\w.-]+:[\\w.-]+):.*:(?:compile|runtime):(.+?)(?: -- module .*)?$", Pattern.MULTILINE);

	private static final int INDENT = 3;

	private static final Map<String, List<String>> dependencies = readTree();

	private static final Map<String, String> files = FILE.matcher(read("dependency-list.txt"))
		.results()
		.collect(Collectors.toMap((match) -> match.group(1), (match) -> match.group(2)));

	private final Set<String> artifacts = new LinkedHashSet<>();

	/**
	 * Resolves a class path.
	 * @param exclusions the artifacts to omit, with whatever only they depend on
	 */
	ClassPath(List<String> libraries, List<String> exclusions) {
		Set<String> excluded = exclusions.stream().map(ClassPath::find).collect(Collectors.toSet());
		Deque<String> queue = new ArrayDeque<>(libraries.stream().map(ClassPath::find).toList());
		while (!queue.isEmpty()) {
			String artifact = queue.remove();
			if (!excluded.contains(artifact) && this.artifacts.add(artifact)) {
				queue.addAll(dependencies.getOrDefault(artifact, List.of()));
			}
		}
	}

	boolean contains(String artifactId) {
		return this.artifacts.stream().anyMatch((artifact) -> artifact.endsWith(":" + artifactId));
	}

	/** Returns the value of {@code java -cp}, which begins with the application. */
	String toOption() {
		Stream<String> jars = this.artifacts.stream()
			.map((artifact) -> Objects.requireNonNull(files.get(artifact), artifact));
		return Stream.concat(Stream.of(Path.of("target", "classes").toAbsolutePath().toString()), jars)
			.collect(Collectors.joining(File.pathSeparator));
	}

	private static String find(String artifactId) {
		List<String> matches = files.keySet()
			.stream()
			.filter((artifact) -> artifact.endsWith(":" + artifactId))
			.toList();
		if (matches.size() != 1) {
			throw new IllegalArgumentException(
					"Expected one dependency '%s' in pom.xml, but found %s".formatted(artifactId, matches));
		}
		return matches.getFirst();
	}

	/**
	 * The verbose tree lists every dependency of an artifact, even if it is a duplicate.
	 */
	private static Map<String, List<String>> readTree() {
		Map<String, List<String>> tree = new HashMap<>();
		List<String> ancestors = new ArrayList<>(List.of("root"));
		NODE.matcher(read("dependency-tree.txt")).results().forEach((node) -> {
			ancestors.subList(node.group(1).length() / INDENT, ancestors.size()).clear();
			tree.computeIfAbsent(ancestors.getLast(), (_) -> new ArrayList<>()).add(node.group(2));
			ancestors.add(node.group(2));
		});
		return tree;
	}

	private static String read(String file) {
		try {
			return Files.readString(Path.of("target", file));
		}
		catch (IOException ex) {
			throw new UncheckedIOException("Run Maven's phase process-test-classes with -Pstacks first", ex);
		}
	}

}
