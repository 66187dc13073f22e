package io.dlock.history;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * The union of several {@link Span spans}.
 */
final class Spans {

	/** Maps the start of each disjoint span to its end. */
	private final NavigableMap<Long, Long> covered = new TreeMap<>();

	Spans(Collection<Span> spans) {
		for (Span span : spans.stream().sorted(Comparator.comparingLong(Span::from)).toList()) {
			var last = this.covered.lastEntry();
			if (last != null && last.getValue() >= span.from()) {
				last = this.covered.pollLastEntry();
				this.covered.put(last.getKey(), Math.max(last.getValue(), span.to()));
			}
			else {
				this.covered.put(span.from(), span.to());
			}
		}
	}

	/** Returns the parts of a span that lie outside this union. */
	List<Span> outside(Span span) {
		List<Span> uncovered = new ArrayList<>();
		Long begin = this.covered.floorKey(span.from());
		long from = span.from();
		for (var each : this.covered.tailMap((begin != null) ? begin : from, true).entrySet()) {
			if (each.getKey() >= span.to()) {
				break;
			}
			if (each.getKey() > from) {
				uncovered.add(new Span(from, each.getKey()));
			}
			from = Math.max(from, each.getValue());
		}
		if (from < span.to()) {
			uncovered.add(new Span(from, span.to()));
		}
		return uncovered;
	}

}
