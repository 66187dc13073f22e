package io.dlock.internal.hibernate;

import java.util.HashSet;
import java.util.Set;

import jakarta.persistence.Basic;
import jakarta.persistence.CollectionTable;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Entity;
import jakarta.persistence.FetchType;
import jakarta.persistence.Id;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.ManyToOne;

/**
 * An entity whose bytecode {@link ShopApplication} enhances before the class is loaded.
 */
@Entity(name = "document")
class EnhancedDocument implements Document {

	@Id
	private int id;

	private int views;

	@Basic(fetch = FetchType.LAZY)
	private String body;

	@ManyToOne(fetch = FetchType.LAZY)
	@JoinColumn(name = "parent")
	private EnhancedDocument parent;

	@ElementCollection
	@CollectionTable(name = "label", joinColumns = @JoinColumn(name = "document"))
	private Set<String> labels = new HashSet<>();

	@Override
	public int view() {
		return ++this.views;
	}

	@Override
	public String body() {
		return this.body;
	}

	@Override
	public void append(String text) {
		this.body += text;
	}

	@Override
	public Document parent() {
		return this.parent;
	}

	@Override
	public Set<String> labels() {
		return this.labels;
	}

}
