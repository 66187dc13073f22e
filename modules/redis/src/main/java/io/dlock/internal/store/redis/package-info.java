/**
 * The lock store for Redis: standalone, with Sentinel, or as a cluster.
 *
 * <h2>Reading order</h2>
 * <ol>
 * <li><strong>Operations.</strong> {@link RedisLockStore} maps each store operation to
 * one Lua script. The scripts are resources of this package; start with {@code keys.lua},
 * which describes the data. {@link LockScript}, {@link RedisKeys},
 * {@link ScriptArguments}, {@link ScriptReplies} and {@link RenewCommand} call the
 * scripts, and {@link LockScan} lists the locks.
 * <li><strong>Notifications.</strong> A {@link Subscription} receives them, the
 * {@link NotificationDispatcher} passes them to the waiters, and the
 * {@link SubscriptionMonitor} tests that they arrive.
 * <li><strong>Connections.</strong> {@link RedisConnector} keeps one
 * {@link ConnectionSet} open: {@link ServerConnections} for a standalone server or a
 * Sentinel master, or {@link ClusterConnections} with a {@link ClusterTopology}. These
 * classes share one {@link RedisStoreContext}. The {@code client} package connects with
 * the application's current settings.
 * <li><strong>Restarts and failovers.</strong> {@link FailoverCoordinator} follows the
 * master that the {@code sentinel} package reports, with {@link FailoverRecovery} and a
 * {@link GracePeriod}. {@link ClusterRestartGuard} covers the restart of a cluster
 * master, and {@link EpochReader} lets the jobs notice a restart.
 * <li><strong>Confirmation.</strong> {@link RedisLockStore} passes each grant and renewal
 * through a {@link ConfirmationBarrier}, so that a master that is cut off cannot create a
 * second holder. {@link ConfirmationSettings} decides whether that is necessary.
 * <ul>
 * <li>{@link StandaloneBarrier} serves a standalone server.
 * <li>{@link WitnessedBarrier} serves Sentinel and Cluster, and sees either as a
 * {@link WitnessedMaster}. Its parts are {@link UnconfirmedWrites},
 * {@link InSyncReplicas}, {@link ReplicaProbe} and {@link ConfirmationLogger}.
 * <li>With Sentinel, that master is a {@link SentinelMaster} with
 * {@link SentinelWitnesses} and {@link RecentReplicas}, which the
 * {@link SentinelBarrierFactory} connects.
 * <li>In a cluster, it is a {@link ClusterMaster} with {@link ClusterWitnesses} and a
 * {@link ClusterNodePoller} for each node.
 * <li>In both cases, a {@link Witness} judges the link to one sentinel or node.
 * </ul>
 * </ol>
 *
 * <h2>Protocol</h2>
 * <p>
 * A request for a held lock joins a queue in Redis. The script that releases the lock
 * grants it to the first waiter, and notifies the instance of that waiter. It skips the
 * waiters that have crashed, which it recognizes by an expired queue entry, or by a probe
 * message that reaches no subscriber. A cluster node sees only its own subscribers, so
 * only the expiry counts there. If a crashed waiter still receives the lock, it delays
 * the queue by one TTL at most.
 * <p>
 * <strong>Only the response to its own request makes an instance the holder.</strong> A
 * notification counts as such a response only under the conditions in the next section,
 * and otherwise prompts the waiter to resend its request. A waiter also resends its
 * request once per renewal interval, and when the holder's TTL ends. This keeps its queue
 * entry alive and replaces a crashed holder, so a lost notification only causes a delay.
 * <p>
 * A revocation marks the lock and notifies the holder. The holder renews immediately,
 * learns of the loss, stops its work and releases the lock.
 * <p>
 * Redis does not roll back a script that fails, for example on a command that the ACL
 * denies. A retry must therefore complete whatever the failed attempt has omitted, and
 * the scripts order their writes accordingly. A failed handover only delays the waiter,
 * which rejoins the queue with its next request. {@code DeniedCommandTests} denies each
 * command in turn.
 *
 * <h2>Handover in one trip</h2>
 * <p>
 * A waiting request carries a 128-bit secret, which Redis stores in the queue entry. The
 * notification of a handover echoes the secret, together with the token and the granted
 * TTL, and is thus a delayed second response to that request.
 * {@link NotificationDispatcher} checks where the notification comes from. The core's
 * {@code LockStateMachine} then checks that the request is still the latest one, and
 * computes the validity of the lease. If a check fails, the notification is only a hint.
 * A revocation needs no check of its own, because its notification follows that of the
 * grant, and the lock stays taken in any case.
 * <p>
 * The waiter also resends its request if another one is in flight, or if the lease would
 * start with less validity than a held lease has just before its renewal. A new lease
 * therefore survives the same outages as any other. The time in the queue counts twice,
 * because it both ages the request and shortens the granted TTL. With the default TTL, a
 * request that is more than 1.75 seconds old has to be resent.
 * <p>
 * A request carries no secret in a cluster, whose connections outlive a failover, or with
 * a {@link StandaloneBarrier}, which renews the grant anyway. The secret is also omitted
 * while the subscription is broken, or while {@code PUBLISH} does not count it.
 * {@code SECURITY.md} describes who can forge a notification.
 *
 * <h2>Restarts</h2>
 * <p>
 * While the store is disconnected, commands fail immediately, and the core retries those
 * that it still needs. The server may come back without some of its data, so three rules
 * let the holders restore their locks:
 * <ul>
 * <li><strong>Renewals get a head start,</strong> during which acquisitions are delayed
 * ({@link io.dlock.internal.store.LockStore#RENEWAL_HEAD_START}). It begins only when the
 * master accepts a test write, because with {@code min-replicas-to-write}, a restarted
 * master rejects renewals until a replica has synchronized. Until then, the store counts
 * as disconnected.
 * <li><strong>A renewal restores its grant,</strong> unless the server knows of a later
 * grant or a revocation. Redis cannot tell a lock that expired in a snapshot from one
 * that was deleted, so the core marks the renewals after a reconnect until one succeeds
 * ({@link RenewCommand.Recovery}). After that, deleting the lock ends the lease.
 * <li><strong>A release does not hand the lock over during the head start,</strong>
 * because a snapshot can contain the waiters but lack the current holder. The next
 * request of the first waiter performs the handover instead.
 * </ul>
 * <p>
 * In a cluster, a promoted replica gets the head start too. Lettuce reconnects to a
 * restarted master by itself, so the holders renew whenever a master closes its
 * connection, and {@link ClusterRestartGuard} delays the acquisitions.
 *
 * <h2>Sentinel failover</h2>
 * <p>
 * The sentinels announce a new master about a second after its promotion. The former
 * master keeps its connections and accepts writes for about ten seconds, and those writes
 * are then discarded. Each instance therefore moves by itself, and restores what it has
 * written:
 * <ol>
 * <li><strong>Detect.</strong> The {@code sentinel} package reports the new master.
 * <li><strong>Switch.</strong> {@link FailoverCoordinator} abandons the connections or
 * the {@link ConnectionAttempt}, and {@link RedisConnector} connects to the new master.
 * <li><strong>Restore.</strong> As after a restart, the instance waits until the master
 * accepts a test write. {@link FailoverRecovery} then replays the recent writes that
 * nothing renews. Renewals recreate the held locks, even those whose TTL has expired on
 * the new master. All these writes succeed when Redis is out of memory.
 * <li><strong>Wait.</strong> A {@link GracePeriod} of ten accepted test writes lets the
 * other instances complete the previous step.
 * <li><strong>Clean up.</strong> {@link FailoverRecovery} replays the revocations, and
 * finds the grants whose release was discarded.
 * </ol>
 * <p>
 * If the master rejects the replay or a test write of the grace period, or if the
 * connections are lost, the instance reconnects and starts over at step 3. It keeps its
 * recorded writes until it succeeds. Only a replay that fails because of its own key, as
 * with {@code WRONGTYPE}, is logged and skipped. A starting instance cannot know when the
 * last failover was, so it completes a grace period before it reports its first
 * connection.
 *
 * <h2>Confirmation</h2>
 * <p>
 * An instance that is cut off together with the master cannot learn of a failover, and
 * that master keeps accepting its scripts. It could therefore grant a lock that the new
 * master grants as well. To prevent this, a grant, handover or renewal counts only after
 * it has been <em>confirmed</em>, unless {@code dlock.replicas.min-acks} is 0.
 * <p>
 * With Sentinel and Cluster, {@link WitnessedBarrier} relies on the replicas and on the
 * <em>witnesses</em>, whose majority a failover needs: the sentinels, or the cluster's
 * masters. Any half of the witnesses includes a member of that majority. The barrier
 * follows three rules:
 * <ol>
 * <li><strong>Every replica that is in sync must acknowledge the write,</strong> because
 * any of them can be promoted. The barrier counts them with {@code WAIT}, on a dedicated
 * connection.
 * <li><strong>A silent replica is excused only if the master is not cut off.</strong>
 * After the replica fell silent, half of the witnesses must have been in steady contact
 * with this instance, which rules out a partition and packet loss. They must also have
 * heard from the master, which rules out a blocked port. {@link Witness} defines both
 * tests, and {@link ClusterWitnesses} has a shortcut for the second. An excused replica
 * can still be promoted, so half of the sentinels must then keep naming the master:
 * within the last 500 ms, or after each write if no replica is left. While one replica
 * acknowledges, this applies only if one of the {@link RecentReplicas} is missing. If
 * Redis denies {@code WAIT}, all replicas are excused.
 * <li><strong>Until then, nothing is granted, and a renewal extends its lease only for as
 * long as no other master can grant the lock.</strong> While half of the sentinels name
 * the master, a takeover needs at least 700 ms and, if the quorum is a majority, the rest
 * of the down-after time. In a cluster, it needs only the rest of the node timeout, which
 * is taken to be 700 ms if {@code CONFIG GET} is denied. The holder retries such a
 * partial renewal every 250 ms. This carries held locks through a brief partition, and
 * through the seconds that TCP then needs to resume the replication.
 * </ol>
 * <p>
 * If no confirmation arrives in time, the request fails with an unknown outcome, and is
 * retried as in any outage. No lease ends early. A positive
 * {@code dlock.replicas.min-acks} is a lower bound for the acknowledgements, and disables
 * partial renewals. On a standalone server, which has no witnesses, it selects the
 * {@link StandaloneBarrier}.
 * <p>
 * The model in {@code verification/model} shows that each rule is necessary, and
 * {@code docs/internals/design.md} lists further invariants of handovers and
 * confirmation.
 */
@NullMarked
package io.dlock.internal.store.redis;

import org.jspecify.annotations.NullMarked;
