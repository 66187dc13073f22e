package io.dlock.sample;

import java.io.IOException;
import java.io.StringReader;
import java.lang.management.ManagementFactory;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

import javax.xml.parsers.DocumentBuilder;
import javax.xml.parsers.DocumentBuilderFactory;

import org.w3c.dom.Element;
import org.w3c.dom.NodeList;
import org.xml.sax.InputSource;

/**
 * Ends the build's output with the number of skipped tests and the reasons, so that a
 * successful build cannot hide a missing server. It runs in Maven's JVM (see
 * {@code pom.xml}).
 */
public final class SkippedTestsSummary {

	private SkippedTestsSummary() {
	}

	/**
	 * Prints the summary when Maven exits, which is the only way to print it below the
	 * reactor summary. Other modules may still be running tests when this method is
	 * called.
	 * @param args the root directory of the project
	 */
	public static void main(String[] args) {
		Instant buildStart = Instant.ofEpochMilli(ManagementFactory.getRuntimeMXBean().getStartTime());
		// The Exec plugin destroys the current thread group when this method returns.
		ThreadGroup group = Thread.currentThread().getThreadGroup().getParent();
		Runtime.getRuntime().addShutdownHook(new Thread(group, () -> print(Path.of(args[0]), buildStart)));
	}

	private static void print(Path root, Instant buildStart) {
		try {
			System.out.print(summarize(root, buildStart));
		}
		catch (Exception ex) {
			throw new IllegalStateException("Failed to count the skipped tests", ex);
		}
	}

	static String summarize(Path root, Instant buildStart) throws Exception {
		DocumentBuilder parser = DocumentBuilderFactory.newDefaultInstance().newDocumentBuilder();
		Map<String, Integer> reasons = new TreeMap<>();
		int total = 0;
		for (Path report : findReports(root, buildStart)) {
			// Surefire copies test output verbatim, including characters that XML
			// forbids.
			String xml = Files.readString(report).replaceAll("[\\uFFFE\\uFFFF]", "");
			NodeList skipped = parser.parse(new InputSource(new StringReader(xml))).getElementsByTagName("skipped");
			for (int i = 0; i < skipped.getLength(); i++) {
				reasons.merge(reason((Element) skipped.item(i)), 1, Integer::sum);
				total++;
			}
		}
		if (total == 0) {
			return "";
		}
		StringBuilder summary = new StringBuilder(
				"%n[WARNING] %d %s skipped:%n".formatted(total, (total == 1) ? "test was" : "tests were"));
		reasons.forEach((reason, count) -> summary.append("[WARNING] %5d  %s%n".formatted(count, reason)));
		return summary
			.append("[WARNING] CONTRIBUTING.md explains how to install what these tests require.%n".formatted())
			.toString();
	}

	/** Finds the Surefire reports of all modules, ignoring those of earlier builds. */
	private static List<Path> findReports(Path root, Instant buildStart) throws IOException {
		List<Path> modules = list(root, "*");
		modules.addAll(list(root.resolve("modules"), "*"));
		modules.addAll(list(root.resolve("verification"), "*"));
		List<Path> reports = new ArrayList<>();
		for (Path module : modules) {
			for (Path report : list(module.resolve("target/surefire-reports"), "TEST-*.xml")) {
				if (Files.getLastModifiedTime(report).toInstant().isAfter(buildStart)) {
					reports.add(report);
				}
			}
		}
		return reports;
	}

	private static List<Path> list(Path directory, String glob) throws IOException {
		List<Path> entries = new ArrayList<>();
		if (Files.isDirectory(directory)) {
			try (DirectoryStream<Path> stream = Files.newDirectoryStream(directory, glob)) {
				stream.forEach(entries::add);
			}
		}
		return entries;
	}

	/** A disabled test has a message, whereas an aborted test has a stack trace. */
	private static String reason(Element skipped) {
		String text = skipped.hasAttribute("message") ? skipped.getAttribute("message") : skipped.getTextContent();
		return text.replaceFirst("^\\s*[\\w.]+Exception:", "")
			.replaceFirst("^\\s*Assumption failed:", "")
			.strip()
			.lines()
			.findFirst()
			.orElse("No reason was given");
	}

}
