package io.dlock.stacks.scenario;

import java.io.Serializable;
import java.util.List;
import java.util.Map;

/**
 * What a test asks of the JVM of a stack.
 *
 * @param name a unique SQL identifier, which prefixes the databases and the lock keys
 * @param properties the application's properties, each as {@code name=value}
 * @param shards the number of databases over which the accounts are spread
 * @param locksInDatabase whether the stack uses the JDBC store
 * @param ports the port of each database server to run on
 * @param withControl whether the scenarios also run without dlock
 */
public record Plan(String name, List<String> properties, int shards, boolean locksInDatabase, int redisPort,
		Map<Database, Integer> ports, List<Scenario> scenarios, boolean withControl) implements Serializable {

}
