package io.dlock.internal.hibernate;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;

import org.hibernate.collection.spi.PersistentCollection;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.persister.collection.CollectionPersister;
import org.hibernate.type.CollectionType;
import org.hibernate.type.CompositeType;
import org.hibernate.type.Type;
import org.jspecify.annotations.Nullable;

/**
 * An initialized collection of an entity, or of one of its embedded values.
 */
final class LoadedCollection {

	final LoadedEntity owner;

	/** The path of the collection in a query, starting from its owner. */
	final String path;

	final CollectionType type;

	final CollectionPersister persister;

	final Type elementType;

	final PersistentCollection<?> instance;

	private final int attribute;

	private final SessionImplementor session;

	private LoadedCollection(SessionImplementor session, LoadedEntity owner, int attribute, String path,
			CollectionType type, PersistentCollection<?> instance) {
		this.session = session;
		this.owner = owner;
		this.attribute = attribute;
		this.path = path;
		this.type = type;
		this.persister = session.getFactory().getMappingMetamodel().getCollectionDescriptor(type.getRole());
		this.elementType = type.getElementType(session.getFactory());
		this.instance = instance;
	}

	/**
	 * Finds the collections that can be stale. The lock on an updated row does not cover
	 * them, but a new entity's own collections are unknown to other transactions.
	 */
	static List<LoadedCollection> findAll(SessionImplementor session, LoadedEntity owner) {
		List<LoadedCollection> found = new ArrayList<>();
		Object[] loaded = owner.loadedState();
		owner.attributes().forEach((i) -> find(session, owner, i, owner.name(i), owner.type(i), loaded[i], found));
		found.removeIf((collection) -> !owner.hasUnlockedRow() && collection.instance.isDirectlyAccessible());
		return found;
	}

	private static void find(SessionImplementor session, LoadedEntity owner, int attribute, String path, Type type,
			@Nullable Object value, List<LoadedCollection> found) {
		if (type instanceof CollectionType collectionType && value instanceof PersistentCollection<?> collection
				&& collection.wasInitialized()) {
			found.add(new LoadedCollection(session, owner, attribute, path, collectionType, collection));
		}
		else if (AttributeValues.isEmbedded(type) && value != null && !LoadedEntity.isUnfetched(value)) {
			CompositeType embedded = (CompositeType) type;
			Object[] parts = embedded.getPropertyValues(value, session);
			for (int i = 0; i < parts.length; i++) {
				find(session, owner, attribute, path + "." + embedded.getPropertyNames()[i], embedded.getSubtypes()[i],
						parts[i], found);
			}
		}
	}

	/** Returns whether the application has assigned another collection instead. */
	boolean isDereferenced() {
		List<LoadedCollection> current = new ArrayList<>();
		find(this.session, this.owner, this.attribute, "", this.owner.type(this.attribute),
				this.owner.values()[this.attribute], current);
		return current.stream().noneMatch((collection) -> collection.instance == this.instance);
	}

	/** Makes the owner refer to a replacement wherever it refers to this collection. */
	void replaceWith(Object replacement) {
		Type attributeType = this.owner.type(this.attribute);
		Object[] loaded = this.owner.loadedState();
		Object current = this.owner.values()[this.attribute];
		Object replaced = replace(attributeType, current, replacement);
		loaded[this.attribute] = replace(attributeType, loaded[this.attribute], replacement);
		if (replaced != current) {
			this.owner.persister.setValue(this.owner.instance, this.attribute, replaced);
		}
	}

	private @Nullable Object replace(Type valueType, @Nullable Object value, Object replacement) {
		if (!AttributeValues.isEmbedded(valueType) || value == null) {
			return (value == this.instance) ? replacement : value;
		}
		CompositeType embedded = (CompositeType) valueType;
		Object[] parts = embedded.getPropertyValues(value, this.session);
		boolean changed = false;
		for (int i = 0; i < parts.length; i++) {
			Object part = replace(embedded.getSubtypes()[i], parts[i], replacement);
			changed |= part != parts[i];
			parts[i] = part;
		}
		return changed ? embedded.replacePropertyValues(value, parts, this.session) : value;
	}

	/** Returns the elements of a collection, or the values of a map. */
	static Collection<?> elementsOf(Object collection) {
		return (collection instanceof Map<?, ?> map) ? map.values() : (Collection<?>) collection;
	}

	/**
	 * An element as the database stores it.
	 *
	 * @param index the position or key, if the collection stores one
	 * @param content see {@link AttributeValues#content}
	 */
	record Element(@Nullable Object index, @Nullable Object content) {
	}

}
