package io.dlock.stacks;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

import io.dlock.stacks.scenario.Database;
import io.dlock.testing.ProjectFiles;

/**
 * Reads the table of tested stacks from the user documentation. A cell has one value for
 * all databases, or a value for each, as in "Current on PostgreSQL, rejected on MySQL".
 */
final class ProtectionTable {

	private static final List<List<String>> rows = read();

	private ProtectionTable() {
	}

	static List<String> stackNames() {
		return rows.stream().skip(2).map(List::getFirst).toList();
	}

	static String cell(Stack stack, Database database, String column) {
		String cell = rows.stream()
			.filter((row) -> row.getFirst().equals(stack.toString()))
			.map((row) -> row.get(rows.getFirst().indexOf(column)))
			.findFirst()
			.orElse("(no row)");
		String suffix = " on " + database;
		return Stream.of(cell.split(", "))
			.filter((part) -> part.endsWith(suffix))
			.map((part) -> part.replace(suffix, ""))
			.findFirst()
			.orElse(cell)
			.replace("*", "")
			.toLowerCase(Locale.ROOT);
	}

	private static List<List<String>> read() {
		try {
			return Files.readAllLines(ProjectFiles.resolve("docs/transactions.md"))
				.stream()
				.dropWhile((line) -> !line.startsWith("| Stack |"))
				.takeWhile((line) -> line.startsWith("|"))
				.map((line) -> Stream.of(line.substring(1).split("\\|")).map(String::strip).toList())
				.toList();
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
	}

}
