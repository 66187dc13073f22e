package io.dlock.history;

/**
 * A time interval.
 */
record Span(long from, long to) {

	long length() {
		return this.to - this.from;
	}

	boolean touches(Span other) {
		return this.from <= other.to && other.from <= this.to;
	}

}
