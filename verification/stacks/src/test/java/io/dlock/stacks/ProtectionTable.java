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
 * An empty cell has the value of the first row, and so has each cell of a stack in the
 * list that follows the table.
 */
final class ProtectionTable {

	private static final List<String> lines = read();

	private static final List<List<String>> rows = lines.stream()
		.takeWhile((line) -> line.startsWith("|"))
		.map((line) -> Stream.of(line.substring(1).split("\\|")).map(String::strip).toList())
		.toList();

	private static final List<String> usualStacks = lines.stream()
		.filter((line) -> line.startsWith("- "))
		.map((line) -> line.substring("- ".length()))
		.toList();

	/** The index of the row with the usual results, below the header and its rule. */
	private static final int USUAL_ROW = 2;

	private ProtectionTable() {
	}

	static List<String> stackNames() {
		return Stream.concat(rows.stream().skip(USUAL_ROW + 1).map(List::getFirst), usualStacks.stream()).toList();
	}

	static String cell(Stack stack, Database database, String column) {
		int index = rows.getFirst().indexOf(column);
		String usual = rows.get(USUAL_ROW).get(index);
		String cell = rows.stream()
			.filter((row) -> row.getFirst().equals(stack.toString()))
			.map((row) -> row.get(index).isEmpty() ? usual : row.get(index))
			.findFirst()
			.orElse(usualStacks.contains(stack.toString()) ? usual : "(no row)");
		String suffix = " on " + database;
		return Stream.of(cell.split(", "))
			.filter((part) -> part.endsWith(suffix))
			.map((part) -> part.replace(suffix, ""))
			.findFirst()
			.orElse(cell)
			.replace("*", "")
			.toLowerCase(Locale.ROOT);
	}

	private static List<String> read() {
		try {
			return Files.readAllLines(ProjectFiles.resolve("docs/transactions.md"))
				.stream()
				.dropWhile((line) -> !line.startsWith("| Stack |"))
				.takeWhile((line) -> !line.startsWith("#"))
				.toList();
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
	}

}
