package io.dlock.internal.hibernate;

import java.util.function.IntPredicate;
import java.util.stream.IntStream;

import org.hibernate.Hibernate;
import org.hibernate.LockMode;
import org.hibernate.bytecode.enhance.spi.LazyPropertyInitializer;
import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.engine.spi.Status;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.type.BasicType;
import org.hibernate.type.Type;

/**
 * An entity of the application's session. Its attributes are identified by their position
 * in Hibernate's arrays of values.
 */
final class LoadedEntity {

	final Object instance;

	final EntityEntry entry;

	final EntityPersister persister;

	LoadedEntity(Object instance, EntityEntry entry) {
		this.instance = instance;
		this.entry = entry;
		this.persister = entry.getPersister();
	}

	/** Returns whether the entity has a row, and has been read from or written to it. */
	boolean isStored() {
		return this.entry.isExistsInDatabase()
				&& (isWritable() || isRemoved() || this.entry.getStatus() == Status.READ_ONLY)
				&& Hibernate.isInitialized(this.instance);
	}

	/** A row that the transaction has inserted, updated or locked cannot change. */
	boolean hasUnlockedRow() {
		return !this.entry.getLockMode().greaterThan(LockMode.READ);
	}

	boolean isWritable() {
		return this.entry.getStatus() == Status.MANAGED;
	}

	boolean isRemoved() {
		return this.entry.getStatus() == Status.DELETED;
	}

	Object[] values() {
		return this.persister.getValues(this.instance);
	}

	/** Hibernate keeps no separate state for an entity that it never writes. */
	Object[] loadedState() {
		Object[] state = this.entry.getLoadedState();
		return (state != null) ? state : values();
	}

	/**
	 * Returns whether Hibernate shares a mutable value with the loaded state, as it does
	 * for some JSON classes. A pending change then looks like a change to the row.
	 */
	boolean lacksSnapshot(int attribute) {
		Object loaded = loadedState()[attribute];
		return isWritable() && type(attribute) instanceof BasicType<?> && type(attribute).isMutable() && loaded != null
				&& loaded == this.persister.getValue(this.instance, attribute);
	}

	Type type(int attribute) {
		return this.persister.getPropertyTypes()[attribute];
	}

	String name(int attribute) {
		return this.persister.getPropertyNames()[attribute];
	}

	boolean isVersion(int attribute) {
		return this.persister.isVersioned()
				&& this.persister.getVersionMapping().getVersionAttribute().getStateArrayPosition() == attribute;
	}

	/**
	 * Omits the attributes that Hibernate adds for an ID class or a unidirectional
	 * association.
	 */
	IntStream attributes() {
		return IntStream.range(0, this.persister.getPropertyNames().length)
			.filter((i) -> !name(i).equals("_identifierMapper") && !name(i).endsWith("Backref"));
	}

	boolean anyUpdatable(IntPredicate condition) {
		return attributes().anyMatch((i) -> this.persister.getPropertyUpdateability()[i] && condition.test(i));
	}

	/** Returns whether a value is that of a lazy attribute that has not been loaded. */
	static boolean isUnfetched(Object value) {
		return value == LazyPropertyInitializer.UNFETCHED_PROPERTY;
	}

}
