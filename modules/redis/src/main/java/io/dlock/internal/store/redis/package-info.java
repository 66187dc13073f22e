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
 * reports. The steps below do not apply to Redis Cluster, whose failovers
 * {@code ClusterConnections} handles.
 * <li>The {@code client} package connects with the application's current settings.
 * </ol>
 *
 * <h2>Sentinel failover</h2>
 * <p>
 * The sentinels promote a replica, announce it about a second later, and demote the
 * former master after about ten seconds. Until then, a former master that is still
 * running accepts writes, all of which are discarded. Replication is asynchronous, so the
 * new master may also lack the last writes before the promotion. Every instance therefore
 * takes these steps, independently of the other instances:
 * <ol>
 * <li><b>Detect.</b> One {@code SentinelPoller} per sentinel reports the master to the
 * {@code SentinelMonitor} every 100 ms. If the sentinels disagree, {@code MasterSelector}
 * prefers the greatest configuration epoch.
 * <li><b>Switch.</b> {@code FailoverCoordinator} abandons the connections to the former
 * master, and {@code RedisConnector} connects to the new one.
 * <li><b>Restore.</b> Once the new master accepts writes, which takes seconds if it must
 * wait for a replica, {@code FailoverRecovery} replays the recent writes that no renewal
 * covers, such as the state of a job. The new connection is then reported to
 * {@code RegistrySession}, which renews all held locks, and {@code renew.lua} recreates
 * any grant that the new master lacks.
 * <li><b>Wait.</b> For a {@code GracePeriod} of one second after the replay, the instance
 * renews locks but neither acquires them nor hands them over. This gives all other
 * instances time to switch and to restore their locks. The period counts only while the
 * master accepts writes, and starts over if it rejects one.
 * <li><b>Clean up.</b> When the grace period ends, {@code FailoverRecovery} repeats the
 * revocations and releases that only the former master received. Waiters rejoin the
 * queues with their next request.
 * </ol>
 * <p>
 * Mutual exclusion thus depends on every holder connecting within the grace period of the
 * fastest instance. If a holder connects later and the new master lacks its grant, the
 * lock can be granted again. The new grant has a greater fencing token, and the late
 * holder's renewal reports the loss.
 */
@NullMarked
package io.dlock.internal.store.redis;

import org.jspecify.annotations.NullMarked;
