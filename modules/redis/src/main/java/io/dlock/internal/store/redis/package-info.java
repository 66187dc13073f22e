/**
 * The lock store for Redis: standalone, with Sentinel, or as a cluster.
 *
 * <h2>Reading order</h2>
 * <ol>
 * <li>{@code RedisLockStore} maps each store operation to one Lua script. The scripts are
 * resources of this package; start with {@code keys.lua}, which describes the data.
 * <li>{@code RedisConnector} keeps one {@code ConnectionSet} open, and replaces it as a
 * whole when it is lost.
 * <li>{@code FailoverCoordinator} follows the master that the {@code sentinel} package
 * reports. {@code docs/internals/design.md} describes the steps of such a failover. In
 * Redis Cluster, {@code ClusterConnections} handles failovers instead.
 * <li>{@code WitnessedBarrier} keeps a Sentinel or Cluster master that is cut off from
 * granting or renewing locks. {@code StandaloneBarrier} enforces
 * {@code dlock.replicas.min-acks} on a standalone server.
 * <li>The {@code client} package connects with the application's current settings.
 * </ol>
 */
@NullMarked
package io.dlock.internal.store.redis;

import org.jspecify.annotations.NullMarked;
