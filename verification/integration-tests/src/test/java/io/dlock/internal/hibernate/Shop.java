package io.dlock.internal.hibernate;

import java.io.Serializable;
import java.math.BigDecimal;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;

import jakarta.persistence.AttributeConverter;
import jakarta.persistence.CascadeType;
import jakarta.persistence.CollectionTable;
import jakarta.persistence.Column;
import jakarta.persistence.Convert;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Embeddable;
import jakarta.persistence.Embedded;
import jakarta.persistence.Entity;
import jakarta.persistence.FetchType;
import jakarta.persistence.Id;
import jakarta.persistence.IdClass;
import jakarta.persistence.Inheritance;
import jakarta.persistence.InheritanceType;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.Lob;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.MapKeyColumn;
import jakarta.persistence.OneToMany;
import jakarta.persistence.OrderColumn;
import jakarta.persistence.PostLoad;
import jakarta.persistence.Transient;
import jakarta.persistence.Version;
import org.hibernate.annotations.Cache;
import org.hibernate.annotations.CacheConcurrencyStrategy;
import org.hibernate.annotations.DynamicUpdate;
import org.hibernate.annotations.Immutable;
import org.hibernate.annotations.JdbcTypeCode;
import org.hibernate.annotations.OptimisticLockType;
import org.hibernate.annotations.OptimisticLocking;
import org.hibernate.annotations.SQLRestriction;
import org.hibernate.annotations.Subselect;
import org.hibernate.annotations.TenantId;
import org.hibernate.type.SqlTypes;

/**
 * The entities of {@link LoadedEntityTests}.
 */
final class Shop {

	private Shop() {
	}

	@Entity(name = "wallet")
	static class Wallet {

		static final AtomicInteger postLoads = new AtomicInteger();

		@Id
		int id;

		int balance;

		String note;

		@Column(precision = 10, scale = 2)
		BigDecimal rate;

		@Column(columnDefinition = "timestamp(0) null")
		Instant seen;

		@Embedded
		Savings savings;

		@Convert(converter = SettingsConverter.class)
		Settings settings;

		@ManyToOne
		@JoinColumn(name = "customer")
		Customer customer;

		@OneToMany(cascade = CascadeType.ALL, orphanRemoval = true)
		@JoinColumn(name = "wallet", nullable = false)
		List<Item> items = new ArrayList<>();

		@ElementCollection
		@CollectionTable(name = "tag", joinColumns = @JoinColumn(name = "wallet"))
		Set<String> tags = new HashSet<>();

		@ElementCollection
		@CollectionTable(name = "quota", joinColumns = @JoinColumn(name = "wallet"))
		@MapKeyColumn(name = "name")
		Map<String, Integer> quotas = new HashMap<>();

		@ElementCollection
		@CollectionTable(name = "goal", joinColumns = @JoinColumn(name = "wallet"))
		@OrderColumn(name = "place")
		List<Savings> goals = new ArrayList<>();

		@Transient
		int available;

		@PostLoad
		void derive() {
			postLoads.incrementAndGet();
			this.available = this.balance;
		}

	}

	@Embeddable
	static class Savings {

		Integer cents;

		String purpose;

	}

	/** Has no {@code equals} method. */
	static class Settings {

		String text;

	}

	static class SettingsConverter implements AttributeConverter<Settings, String> {

		@Override
		public String convertToDatabaseColumn(Settings settings) {
			return (settings != null) ? settings.text : null;
		}

		@Override
		public Settings convertToEntityAttribute(String text) {
			Settings settings = new Settings();
			settings.text = text;
			return (text != null) ? settings : null;
		}

	}

	@Entity(name = "customer")
	@Inheritance(strategy = InheritanceType.JOINED)
	static class Customer {

		@Id
		int id;

		String name;

	}

	@Entity(name = "company")
	static class Company extends Customer {

		@Lob
		String contract;

	}

	@Entity(name = "item")
	static class Item {

		@Id
		int id;

		int amount;

		@Version
		int version;

	}

	@Entity(name = "stock")
	@DynamicUpdate
	@OptimisticLocking(type = OptimisticLockType.ALL)
	static class Stock {

		@Id
		int product;

		int amount;

	}

	@Entity(name = "price")
	@Immutable
	@IdClass(Price.Key.class)
	static class Price {

		@Id
		int store;

		@Id
		int product;

		int cents;

		record Key(int store, int product) implements Serializable {
		}

	}

	@Entity(name = "plan")
	@Cache(usage = CacheConcurrencyStrategy.NONSTRICT_READ_WRITE)
	static class Plan {

		@Id
		int id;

		int seats;

		@ElementCollection(fetch = FetchType.EAGER)
		@CollectionTable(name = "feature", joinColumns = @JoinColumn(name = "plan"))
		@Cache(usage = CacheConcurrencyStrategy.NONSTRICT_READ_WRITE)
		Set<String> features = new HashSet<>();

	}

	/** Is cached as it was written, which is more precise than its columns. */
	@Entity(name = "ticket")
	@Cache(usage = CacheConcurrencyStrategy.READ_WRITE)
	static class Ticket {

		@Id
		int id;

		int steps;

		@Column(secondPrecision = 3)
		Instant changed;

		@Column(precision = 10, scale = 2)
		BigDecimal price;

	}

	/** Has a column that is narrower than its attribute. */
	@Entity(name = "parcel")
	static class Parcel {

		@Id
		int id;

		int scans;

		@Column(columnDefinition = "real")
		double weight;

		double worth;

	}

	/** Is soft-deleted, and has mappings that resist comparison. */
	@Entity(name = "cart")
	@SQLRestriction("archived = false")
	static class Cart {

		@Id
		int id;

		boolean archived;

		int total;

		@JdbcTypeCode(SqlTypes.JSON)
		Payload payload = new Payload();

		@Embedded
		Delivery delivery = new Delivery();

		@ElementCollection
		@CollectionTable(name = "entry", joinColumns = @JoinColumn(name = "cart"))
		List<Entry> entries = new ArrayList<>();

		@OneToMany(cascade = CascadeType.ALL, orphanRemoval = true)
		@JoinColumn(name = "cart")
		Set<Coupon> coupons = new HashSet<>();

	}

	static class Payload {

		public int visits;

	}

	@Embeddable
	static class Delivery {

		String city = "Bern";

		@Transient
		String hint;

		@ElementCollection
		@CollectionTable(name = "stop", joinColumns = @JoinColumn(name = "cart"))
		Set<String> stops = new HashSet<>();

	}

	@Embeddable
	static class Entry {

		@Column(precision = 10, scale = 2)
		BigDecimal price = BigDecimal.TEN;

		String state = "new";

	}

	/** Its hash code depends on a mutable attribute, as with Lombok's {@code @Data}. */
	@Entity(name = "coupon")
	static class Coupon {

		@Id
		int id;

		int uses;

		@Override
		public boolean equals(Object other) {
			return other instanceof Coupon coupon && coupon.id == this.id && coupon.uses == this.uses;
		}

		@Override
		public int hashCode() {
			return this.id + this.uses;
		}

	}

	/** Receives the result of a native query, and has no table. */
	@Entity(name = "report")
	@Subselect("SELECT * FROM missing")
	static class Report {

		@Id
		int id;

	}

	/** Belongs to the second persistence unit. */
	@Entity(name = "ledger")
	static class Ledger {

		@Id
		int id;

		@TenantId
		String tenant;

		int total;

	}

}
