package io.dlock.internal.hibernate;

import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

import org.hibernate.collection.spi.PersistentCollection;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.persister.collection.CollectionPersister;
import org.hibernate.type.CollectionType;
import org.hibernate.type.Type;

/**
 * Compares a loaded collection with the elements that the database stores.
 */
final class CollectionElements {

	private CollectionElements() {
	}

	static CollectionPersister persister(SessionImplementor session, CollectionType type) {
		return session.getFactory().getMappingMetamodel().getCollectionDescriptor(type.getRole());
	}

	static boolean hasIndex(SessionImplementor session, CollectionType type) {
		return persister(session, type).hasIndex();
	}

	/** Ignores pending changes, by comparing the snapshot that Hibernate has kept. */
	static boolean isStale(SessionImplementor session, AttributeValues values, CollectionType type,
			PersistentCollection<?> collection, List<Row.Element> stored) {
		Type elementType = type.getElementType(session.getFactory());
		boolean hasIndex = hasIndex(session, type);
		Object snapshot = collection.getStoredSnapshot();
		Object loaded = (snapshot != null) ? snapshot : collection;
		List<Row.Element> elements = new ArrayList<>();
		if (loaded instanceof Map<?, ?> map) {
			// The snapshot of a set is also a map.
			map.forEach((key, value) -> elements
				.add(new Row.Element(hasIndex ? key : (Object) 0, values.content(elementType, value))));
		}
		else {
			for (Object value : (Collection<?>) loaded) {
				elements.add(new Row.Element(hasIndex ? elements.size() : 0, values.content(elementType, value)));
			}
		}
		return !count(elements).equals(count(stored));
	}

	private static Map<Row.Element, Integer> count(List<Row.Element> elements) {
		Map<Row.Element, Integer> counts = new HashMap<>();
		elements.forEach((element) -> counts.merge(element, 1, Integer::sum));
		return counts;
	}

}
