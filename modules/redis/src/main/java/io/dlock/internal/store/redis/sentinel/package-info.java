/**
 * Finds the master by polling the sentinels. {@code FailoverCoordinator} in the parent
 * package reacts when the master changes.
 *
 * <h2>Reading order</h2>
 * <ol>
 * <li>{@link SentinelMonitor} is the entry point, and explains why Lettuce's own Sentinel
 * support is not sufficient.
 * <li>One {@link SentinelPoller} per sentinel produces a {@link SentinelReport} every 100
 * ms.
 * <li>{@link MasterSelector} chooses the master from those reports, even if the sentinels
 * disagree.
 * <li>{@link SentinelDiscovery} finds the sentinels that are not listed.
 * <li>{@link SentinelDiagnostics} warns about settings that endanger locks.
 * </ol>
 *
 * <h2>Discovery</h2>
 * <p>
 * The choice of the master and the confirmation of writes both count sentinels, so a
 * single isolated sentinel must not pass for a majority. If one or two addresses are
 * listed and a sentinel knows more, the monitor therefore also polls the peers from
 * {@code SENTINEL SENTINELS}. It then stores each report under the result of
 * {@code SENTINEL MYID}, so that a sentinel counts once, even if a listed address leads
 * to another sentinel after each reconnect. {@link SentinelDiscovery} lists the rules for
 * which peers are polled and counted.
 */
@NullMarked
package io.dlock.internal.store.redis.sentinel;

import org.jspecify.annotations.NullMarked;
