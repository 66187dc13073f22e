package io.dlock.internal.hibernate;

import java.util.Set;

/**
 * Lets tests use an {@link EnhancedDocument} without loading its class too early.
 */
interface Document {

	int view();

	String body();

	void append(String text);

	Document parent();

	Set<String> labels();

}
