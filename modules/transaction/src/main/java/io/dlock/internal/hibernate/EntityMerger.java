package io.dlock.internal.hibernate;

import java.util.Arrays;
import java.util.stream.IntStream;

import io.dlock.internal.hibernate.AttributeValues.Tolerance;
import org.hibernate.Hibernate;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.event.spi.EventType;
import org.hibernate.event.spi.PostLoadEvent;
import org.hibernate.event.spi.PostLoadEventListener;
import org.hibernate.type.CompositeType;
import org.hibernate.type.Type;
import org.jspecify.annotations.Nullable;

import org.springframework.util.ReflectionUtils;

/**
 * Merges a row into its entity, as if the entity were loaded now and its pending changes
 * were repeated. Whatever has not changed in the database is left untouched. The entity
 * keeps its version, so that Hibernate still reports a conflicting write.
 */
final class EntityMerger {

	private final SessionImplementor session;

	private final AttributeValues values;

	private final ReplacedValues replaced;

	EntityMerger(SessionImplementor session, AttributeValues values, ReplacedValues replaced) {
		this.session = session;
		this.values = values;
		this.replaced = replaced;
	}

	/** Returns the attributes, other than collections, that differ from a row. */
	int[] findChanges(LoadedEntity entity, Object[] row) {
		Object[] loaded = entity.loadedState();
		return entity.attributes()
			.filter((i) -> !entity.isVersion(i) && !this.values.isEqual(entity.type(i), loaded[i], row[i]))
			.toArray();
	}

	/**
	 * Merges the given attributes of a row.
	 * @return whether the entity is up to date, which it is not if a pending change
	 * overwrites a change to the row
	 */
	boolean merge(LoadedEntity entity, int[] changes, Object[] row) {
		Object[] loaded = entity.loadedState();
		Object[] current = entity.values();
		boolean complete = true;
		for (int i : changes) {
			complete &= !entity.lacksSnapshot(i) && mergeValue(entity, i, current[i], loaded, row[i]);
		}
		return complete;
	}

	/**
	 * The application may have modified a read-only entity for display, which cannot be
	 * told from a change to its row. Optimistic locking without a version relies on the
	 * old values.
	 */
	static boolean canMerge(LoadedEntity entity) {
		return entity.isWritable() ? !entity.persister.optimisticLockStyle().isAllOrDirty()
				: !entity.persister.isMutable();
	}

	private boolean mergeValue(LoadedEntity entity, int attribute, Object current, Object[] loaded, Object stored) {
		Type type = entity.type(attribute);
		Object merged = mergeValue(type, current, loaded[attribute], stored);
		boolean complete = !conflicts(type, current, loaded[attribute], stored, Tolerance.ROUNDING);
		loaded[attribute] = this.values.copy(type, mergeValue(type, loaded[attribute], loaded[attribute], stored));
		if (merged != current) {
			entity.persister.setValue(entity.instance, attribute, merged);
			this.replaced.addValue(entity, type, current);
		}
		return complete;
	}

	private @Nullable Object mergeValue(Type type, @Nullable Object current, @Nullable Object loaded,
			@Nullable Object stored) {
		if (this.values.isEqual(type, loaded, stored)) {
			return current;
		}
		if (isMergedByParts(type, current, loaded, stored)) {
			Object[] parts = this.values.parts(type, current);
			Object[] loadedParts = this.values.parts(type, loaded);
			Object[] storedParts = this.values.parts(type, stored);
			Arrays.setAll(parts,
					(i) -> mergeValue(AttributeValues.partType(type, i), parts[i], loadedParts[i], storedParts[i]));
			// A copy, because the application may share the value between entities.
			Object copy = this.values.copy(type, stored);
			if (current != null && copy != stored && copy.getClass() == current.getClass()) {
				ReflectionUtils.shallowCopyFieldState(current, copy); // Includes
																		// transient
																		// fields.
			}
			return ((CompositeType) type).replacePropertyValues(copy, parts, this.session);
		}
		if (!this.values.isEqual(type, current, loaded)) {
			return current;
		}
		if (type.isAssociationType() && stored != null) {
			return this.session.internalLoad(this.session.bestGuessEntityName(stored), this.values.id(stored),
					Hibernate.isInitialized(current), false);
		}
		return stored;
	}

	/** Returns whether the application and the database have changed the same value. */
	boolean conflicts(Type type, @Nullable Object current, @Nullable Object loaded, @Nullable Object stored,
			Tolerance tolerance) {
		if (this.values.isEqual(type, current, loaded) || this.values.matches(type, loaded, stored, tolerance)) {
			return false;
		}
		if (!isMergedByParts(type, current, loaded, stored)) {
			return true;
		}
		Object[] parts = this.values.parts(type, current);
		Object[] loadedParts = this.values.parts(type, loaded);
		Object[] storedParts = this.values.parts(type, stored);
		return IntStream.range(0, parts.length)
			.anyMatch((i) -> conflicts(AttributeValues.partType(type, i), parts[i], loadedParts[i], storedParts[i],
					tolerance));
	}

	private static boolean isMergedByParts(Type type, @Nullable Object current, @Nullable Object loaded,
			@Nullable Object stored) {
		return AttributeValues.isEmbedded(type) && stored != null && (current == null) == (loaded == null);
	}

	/** A callback expects the stored values, which it may decrypt, for example. */
	void invokePostLoad(LoadedEntity entity) {
		Object[] loaded = entity.loadedState();
		Object[] current = entity.values();
		int[] pending = entity.attributes()
			.filter((i) -> !this.values.isEqual(entity.type(i), current[i], loaded[i]))
			.toArray();
		for (int i : pending) {
			entity.persister.setValue(entity.instance, i, this.values.copy(entity.type(i), loaded[i]));
		}
		try {
			PostLoadEvent event = new PostLoadEvent(this.session.asEventSource());
			event.setEntity(entity.instance).setId(entity.entry.getId()).setPersister(entity.persister);
			this.session.getFactory()
				.getEventEngine()
				.getListenerRegistry()
				.getEventListenerGroup(EventType.POST_LOAD)
				.fireEventOnEachListener(event, PostLoadEventListener::onPostLoad);
		}
		finally {
			for (int i : pending) {
				entity.persister.setValue(entity.instance, i, current[i]);
			}
		}
	}

}
