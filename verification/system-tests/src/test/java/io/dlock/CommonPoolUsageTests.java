package io.dlock;

import java.io.IOException;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import io.dlock.testing.ProjectFiles;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that no code submits tasks to the common pool, whose size depends on the machine.
 * Unlike {@link ArchitectureTests}, it reads the sources, because the tests of other
 * modules are not on the classpath.
 */
class CommonPoolUsageTests {

	/** These classes block the whole pool deliberately, whatever its size. */
	private static final Set<String> EXEMPT = Set.of("ApplicationFaultTests.java", "BlockedThreadsTests.java",
			"ForkJoinPools.java");

	/** The number of arguments of each method when it is given an executor. */
	private static final Map<String, Integer> ARGUMENTS_WITH_EXECUTOR = Stream.of(CompletableFuture.class.getMethods())
		.filter((method) -> !method.isBridge() && List.of(method.getParameterTypes()).contains(Executor.class))
		.collect(Collectors.toMap(Method::getName, Method::getParameterCount));

	private static final Pattern LITERAL_OR_COMMENT = Pattern
		.compile("(?s)\"\"\".*?\"\"\"|\"(?:[^\"\\\\]++|\\\\.)*+\"|'\\\\?.'|//[^\n]*|/\\*.*?\\*/");

	/** The stores' timer also has a method named {@code delayedExecutor}. */
	private static final Pattern ASYNC_CALL = Pattern
		.compile("\\b(?:\\w+Async|(?<!timer\\.|timer\\(\\)\\.|Executor )delayedExecutor)\\b");

	private static final Pattern DIRECT_USE = Pattern
		.compile("\\b(?:commonPool|parallelStream)\\b|(?<!Schedulers)\\.parallel\\(\\)");

	@Test
	void noSourceFileUsesCommonPool() throws IOException {
		List<Path> sources = findSources(ProjectFiles.resolve(""));
		assertThat(sources).map((file) -> file.getFileName().toString()).containsAll(EXEMPT);
		List<String> uses = new ArrayList<>();
		for (Path file : sources) {
			if (!EXEMPT.contains(file.getFileName().toString())) {
				findUses(Files.readString(file)).forEach((use) -> uses.add(use + " in " + file.getFileName()));
			}
		}
		assertThat(uses).as("uses of the common pool, which ThreadPerTask.EXECUTOR should replace").isEmpty();
	}

	@ParameterizedTest
	@ValueSource(strings = { "runAsync(() -> pay(a, b))", "supplyAsync(() -> \"a, b\")", "supplyAsync { pay() }",
			"a.thenCombineAsync(b, (x, y) -> x)", "tasks.map(CompletableFuture::runAsync)",
			"CompletableFuture.delayedExecutor(1, SECONDS)", "range(0, 9).parallel()", "tasks.parallelStream()" })
	void useIsDetected(String source) {
		assertThat(findUses(source)).hasSize(1);
	}

	/** Skips build output, which changes while other modules are being built. */
	private static List<Path> findSources(Path directory) throws IOException {
		List<Path> sources = new ArrayList<>();
		try (Stream<Path> entries = Files.list(directory)) {
			for (Path entry : entries.toList()) {
				String name = entry.getFileName().toString();
				if (name.matches("\\w+\\.(java|kt)")) {
					sources.add(entry);
				}
				else if (Files.isDirectory(entry) && !name.matches("target|node_modules|\\..*")) {
					sources.addAll(findSources(entry));
				}
			}
		}
		return sources;
	}

	private static List<String> findUses(String source) {
		String code = LITERAL_OR_COMMENT.matcher(source).replaceAll("").replaceAll("(?m)^import .*", "");
		Stream<MatchResult> withoutExecutor = ASYNC_CALL.matcher(code)
			.results()
			.filter((call) -> countArguments(code, call.end()) < ARGUMENTS_WITH_EXECUTOR.getOrDefault(call.group(), 0));
		return Stream.concat(withoutExecutor, DIRECT_USE.matcher(code).results()).map(MatchResult::group).toList();
	}

	/** Returns zero for a method reference or for Kotlin's trailing lambda. */
	private static int countArguments(String code, int start) {
		if (!code.startsWith("(", start)) {
			return 0;
		}
		int arguments = 1;
		int depth = 1;
		for (int i = start + 1; depth > 0; i++) {
			char next = code.charAt(i);
			if (next == '(' || next == '{') {
				depth++;
			}
			else if (next == ')' || next == '}') {
				depth--;
			}
			else if (next == ',' && depth == 1) {
				arguments++;
			}
		}
		return arguments;
	}

}
