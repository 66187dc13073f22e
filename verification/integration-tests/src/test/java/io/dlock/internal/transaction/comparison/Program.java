package io.dlock.internal.transaction.comparison;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

import io.dlock.internal.transaction.comparison.Step.Api;
import io.dlock.internal.transaction.comparison.Step.Block;
import io.dlock.internal.transaction.comparison.Step.Construct;
import io.dlock.internal.transaction.comparison.Step.Lock;
import io.dlock.internal.transaction.comparison.Step.LockedTransaction;
import io.dlock.internal.transaction.comparison.Step.Transaction;
import io.dlock.internal.transaction.comparison.Step.UnlockInside;

import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.annotation.Propagation;

/**
 * The steps of one thread, or of two that run at the same time.
 */
record Program(List<List<Step>> threads) {

	/** Returns each thread as a program of its own. */
	Stream<Program> separately() {
		return this.threads.stream().map((steps) -> new Program(List.of(steps)));
	}

	/** Returns the programs that are simpler by one change, the largest change first. */
	Stream<Program> simplifications() {
		Stream<Program> fewerThreads = (this.threads.size() > 1) ? separately() : Stream.of();
		return Stream.concat(fewerThreads,
				replaceOne(this.threads, (steps) -> simplify(steps).map(List::of)).map(Program::new));
	}

	private static Stream<List<Step>> simplify(List<Step> steps) {
		return Stream.concat(replaceOne(steps, (_) -> Stream.of(List.of())), replaceOne(steps, Program::simplify));
	}

	private static Stream<List<Step>> simplify(Step step) {
		if (!(step instanceof Block(Construct construct, List<Step> body))) {
			return Stream.of();
		}
		Stream<Step> blocks = Stream.concat(simplify(body).map((simpler) -> new Block(construct, simpler)),
				simplify(construct).map((simpler) -> new Block(simpler, body)));
		return Stream.concat(Stream.of(body), blocks.map(List::of));
	}

	private static Stream<Construct> simplify(Construct construct) {
		return switch (construct) {
			case Transaction it when it.readOnly() || it.isolation() != Isolation.DEFAULT ->
				Stream.of(new Transaction(it.manager(), it.propagation()));
			case Transaction it when it.propagation() != Propagation.REQUIRED
					&& it.propagation() != Propagation.REQUIRES_NEW ->
				Stream.of(new Transaction(it.manager(), Propagation.REQUIRED));
			case UnlockInside scopes -> Stream.of(scopes.outer());
			case Lock(var api, var keys) when keys.size() > 1 ->
				keys.stream().map((key) -> new Lock(api, List.of(key)));
			case Lock(var api, var keys) when api != Api.CALLBACK -> Stream.of(new Lock(Api.CALLBACK, keys));
			case LockedTransaction(var keys, var transaction) -> Stream.of(transaction, new Lock(Api.ANNOTATION, keys));
			default -> Stream.of();
		};
	}

	/** Returns the lists in which one element has been replaced with any others. */
	private static <T> Stream<List<T>> replaceOne(List<T> list, Function<T, Stream<List<T>>> replacements) {
		return IntStream.range(0, list.size()).boxed().flatMap((i) -> replacements.apply(list.get(i)).map((others) -> {
			List<T> result = new ArrayList<>(list.subList(0, i));
			result.addAll(others);
			result.addAll(list.subList(i + 1, list.size()));
			return result;
		}));
	}

	@Override
	public String toString() {
		return this.threads.stream().map((steps) -> "Thread {\n" + format(steps) + "}\n").collect(Collectors.joining());
	}

	private static String format(List<Step> steps) {
		return steps.stream()
			.map((step) -> (step instanceof Block(var construct, var body)) ? construct + " {\n" + format(body) + "}\n"
					: step + "\n")
			.collect(Collectors.joining())
			.replaceAll("\\w+=|\\[]", "")
			.indent(2);
	}

}
