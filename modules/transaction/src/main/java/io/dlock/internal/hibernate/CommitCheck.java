package io.dlock.internal.hibernate;

import jakarta.persistence.EntityManager;
import jakarta.transaction.Synchronization;
import org.hibernate.Session;
import org.hibernate.resource.transaction.spi.TransactionStatus;

/**
 * A check that Hibernate runs after its own flush, immediately before it commits. If the
 * check throws an exception, Hibernate logs it and rolls back.
 * <p>
 * Flushing in advance is no substitute, because the commit would flush again. That second
 * flush would store what a callback has changed after the first, and undo what a listener
 * has encrypted.
 *
 * @param check throws an exception to reject the transaction
 */
public record CommitCheck(Runnable check) implements Synchronization {

	/**
	 * Adds a check to the transaction of an entity manager.
	 * @return false if the entity manager has no Hibernate transaction that can commit
	 */
	public static boolean register(EntityManager entityManager, Runnable check) {
		if (entityManager.getDelegate() instanceof Session session
				&& session.getTransaction().getStatus() == TransactionStatus.ACTIVE) {
			session.getTransaction().registerSynchronization(new CommitCheck(check));
			return true;
		}
		return false;
	}

	@Override
	public void beforeCompletion() {
		this.check.run();
	}

	@Override
	public void afterCompletion(int status) {
	}

	@Override
	public String toString() {
		return "dlock's check before the commit";
	}

}
