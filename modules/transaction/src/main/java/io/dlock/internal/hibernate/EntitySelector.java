package io.dlock.internal.hibernate;

import java.util.Arrays;
import java.util.Collections;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;

import io.dlock.internal.core.TransactionalLease;
import io.dlock.internal.hibernate.StaleEntityListener.Reason;
import org.hibernate.engine.spi.PersistenceContext;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.persister.entity.EntityPersister;

/**
 * Decides which entities of a session are read again for a lock. If it omits any that can
 * be stale, it has the {@link WriteVerifier} check their writes instead. It is confined
 * to the session's thread.
 */
final class EntitySelector {

	/** A session with at most this many entities is read again for every lock. */
	private static final int MAX_SMALL_SESSION = 100;

	/**
	 * How often a larger session is read in full, so that a loop of locks takes linear
	 * time. Further locks read only the entities whose IDs appear in their keys.
	 */
	private static final int MAX_LARGE_READS = 3;

	private final SessionImplementor session;

	private final WriteVerifier verifier;

	/** The types that could be stale at the latest full read. */
	private final Set<EntityPersister> types = new HashSet<>();

	private long entitiesInLargeReads;

	EntitySelector(SessionImplementor session, WriteVerifier verifier) {
		this.session = session;
		this.verifier = verifier;
	}

	/** Returns the entities to read for the leases that the thread has just acquired. */
	List<LoadedEntity> select(List<TransactionalLease> leases, StaleEntityListener listener) {
		int size = this.session.getPersistenceContext().getNumberOfManagedEntities();
		if (size > MAX_SMALL_SESSION) {
			if (this.entitiesInLargeReads >= (long) MAX_LARGE_READS * size) {
				this.verifier.verifyAllLater(leases);
				this.types.forEach((type) -> listener.onStale(type.getEntityName(), Reason.LARGE_SESSION, null));
				return namedIn(leases);
			}
			this.entitiesInLargeReads += size;
		}
		List<LoadedEntity> entities = storedEntities().stream().filter(this::canBeStale).toList();
		this.types.clear();
		entities.forEach((entity) -> this.types.add(entity.persister));
		return entities;
	}

	List<LoadedEntity> storedEntities() {
		return Arrays.stream(this.session.getPersistenceContext().reentrantSafeEntityEntries())
			.map((each) -> new LoadedEntity(each.getKey(), each.getValue()))
			.filter(LoadedEntity::isStored)
			.toList();
	}

	private boolean canBeStale(LoadedEntity entity) {
		return !entity.isRemoved()
				&& (entity.hasUnlockedRow() || !LoadedCollection.findAll(this.session, entity).isEmpty());
	}

	/** Finds the entities with the ID 17 for a key such as {@code wallet:17}. */
	private List<LoadedEntity> namedIn(List<TransactionalLease> leases) {
		PersistenceContext context = this.session.getPersistenceContext();
		Set<Object> instances = Collections.newSetFromMap(new IdentityHashMap<>());
		for (TransactionalLease lease : leases) {
			for (EntityPersister type : this.types) {
				KeyIds.parse(lease.key(), type.getIdentifierType().getReturnedClass())
					.forEach((id) -> instances.add(context.getEntity(this.session.generateEntityKey(id, type))));
			}
		}
		instances.remove(null);
		return instances.stream()
			.map((instance) -> new LoadedEntity(instance, context.getEntry(instance)))
			.filter((entity) -> entity.isStored() && canBeStale(entity))
			.toList();
	}

}
