package io.dlock.internal.hibernate;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

import org.jspecify.annotations.Nullable;

/**
 * What the database currently stores for an entity.
 */
final class Row {

	/** The values of the attributes. Associations refer to objects of another session. */
	final Object[] values;

	/** The elements of the collections that have been read, by attribute. */
	final Map<Integer, List<Element>> collections = new HashMap<>();

	Row(Object[] values) {
		this.values = values;
	}

	List<Element> addCollection(int attribute) {
		return this.collections.computeIfAbsent(attribute, (absent) -> new ArrayList<>());
	}

	/**
	 * An element of a collection.
	 *
	 * @param index the position or key, if the collection stores one
	 * @param content see {@link AttributeValues#content}
	 */
	record Element(@Nullable Object index, @Nullable Object content) {
	}

}
