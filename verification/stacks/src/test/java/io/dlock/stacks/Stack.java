package io.dlock.stacks;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import io.dlock.stacks.application.BlockingShop;
import io.dlock.stacks.application.Shop;
import io.dlock.stacks.scenario.Database;

/**
 * The libraries, beans and properties of an application. By default, it has dlock's
 * starter for Redis and a {@link BlockingShop}, and runs on every database.
 */
final class Stack {

	static final String REDIS_STARTER = "dlock-spring-boot-starter";

	static final String JDBC_STARTER = "dlock-spring-boot-starter-jdbc";

	private final String name;

	private final List<String> libraries = new ArrayList<>();

	private final List<String> exclusions = new ArrayList<>();

	private final List<Class<?>> beans = new ArrayList<>();

	private final List<String> properties = new ArrayList<>();

	private String starter = REDIS_STARTER;

	private Class<? extends Shop> shop = BlockingShop.class;

	private List<Database> databases = List.of(Database.values());

	private int shards = 1;

	Stack(String name) {
		this.name = name;
	}

	/** Adds dependencies by their artifact ID. */
	Stack libraries(String... artifactIds) {
		this.libraries.addAll(List.of(artifactIds));
		return this;
	}

	/** Excludes transitive dependencies by their artifact ID. */
	Stack without(String... artifactIds) {
		this.exclusions.addAll(List.of(artifactIds));
		return this;
	}

	Stack beans(Class<?>... adapters) {
		this.beans.addAll(List.of(adapters));
		return this;
	}

	/** Adds properties, in which {@code ${shop.url}} is the JDBC URL of the accounts. */
	Stack properties(String... properties) {
		this.properties.addAll(List.of(properties));
		return this;
	}

	Stack shop(Class<? extends Shop> shop) {
		this.shop = shop;
		return this;
	}

	Stack locksInDatabase() {
		this.starter = JDBC_STARTER;
		return this;
	}

	boolean hasLocksInDatabase() {
		return this.starter.equals(JDBC_STARTER);
	}

	Stack only(Database database) {
		this.databases = List.of(database);
		return this;
	}

	Stack shards(int shards) {
		this.shards = shards;
		return this;
	}

	int shards() {
		return this.shards;
	}

	List<Database> databases() {
		return this.databases;
	}

	ClassPath classPath() {
		List<String> all = new ArrayList<>(List.of(this.starter));
		all.addAll(this.libraries);
		this.databases.forEach((database) -> all.add(database.driver()));
		return new ClassPath(all, this.exclusions);
	}

	List<String> allProperties() {
		List<String> all = new ArrayList<>(this.properties);
		all.add(Stream.concat(Stream.of(this.shop), this.beans.stream())
			.map(Class::getName)
			.collect(Collectors.joining(",", "spring.main.sources=", "")));
		if (!hasLocksInDatabase()) {
			all.addAll(List.of("dlock.host=127.0.0.1", "dlock.port=${shop.redis-port}"));
		}
		return all;
	}

	@Override
	public String toString() {
		return this.name;
	}

}
