package io.dlock.stacks.adapter;

import java.time.Instant;
import java.time.temporal.ChronoField;

import io.dlock.stacks.application.Accounts;
import jakarta.persistence.Cacheable;
import jakarta.persistence.Column;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.Id;
import jakarta.persistence.PreUpdate;
import jakarta.persistence.Table;
import org.jspecify.annotations.Nullable;

import org.springframework.context.annotation.Bean;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Accesses the accounts with any JPA provider, and with open-in-view.
 */
public class JpaAccounts implements Accounts {

	private final EntityManagerFactory factory;

	private final EntityManager entityManager;

	JpaAccounts(EntityManagerFactory factory) {
		this.factory = factory;
		this.entityManager = SharedEntityManagerCreator.createSharedEntityManager(factory);
	}

	@Bean
	static PersistenceManagedTypes managedTypes() {
		return PersistenceManagedTypes.of(Account.class.getName());
	}

	@Override
	public long balance(long id) {
		return this.entityManager.find(Account.class, id).balance;
	}

	@Override
	public void setBalance(long id, long balance) {
		this.entityManager.find(Account.class, id).balance = balance;
	}

	@Override
	public void add(long id, long amount) {
		this.entityManager.createNativeQuery("UPDATE account SET balance = balance + ?1 WHERE id = ?2")
			.setParameter(1, amount)
			.setParameter(2, id)
			.executeUpdate();
	}

	/** Does the same as {@code OpenEntityManagerInViewInterceptor}. */
	@Override
	public void inRequest(Runnable work) {
		try (EntityManager view = this.factory.createEntityManager()) {
			TransactionSynchronizationManager.bindResource(this.factory, new EntityManagerHolder(view));
			try {
				work.run();
			}
			finally {
				TransactionSynchronizationManager.unbindResource(this.factory);
			}
		}
	}

	@Entity(name = "Account")
	@Table(name = "account")
	@Cacheable
	public static class Account {

		@Id
		long id;

		long balance;

		@Column(name = "changed_at")
		@Nullable Instant changedAt;

		/** The column drops the nanoseconds, which not every clock would provide. */
		@PreUpdate
		void touch() {
			this.changedAt = Instant.now().with(ChronoField.NANO_OF_SECOND, 123_456_789);
		}

	}

}
