/**
 * Acquires, renews and releases locks on top of a
 * {@link io.dlock.internal.store.LockStore}.
 *
 * <h2>The algorithm</h2>
 * <p>
 * A lock is a <em>lease</em> (Gray and Cheriton, "Leases: An Efficient Fault-Tolerant
 * Mechanism for Distributed File Cache Consistency", 1989). The store grants a key to one
 * instance for a TTL, and the instance renews the grant while it needs the lock, so a
 * crashed holder blocks others for one TTL at most. The instance measures the lease on
 * its own monotonic clock, from before it sent the request, and gives up after 90% of the
 * TTL. The holder's view therefore expires before the store's, without synchronized
 * clocks.
 * <p>
 * A process can be paused between checking its lease and writing. Each lease therefore
 * has a <em>fencing token</em> that is greater than all earlier tokens of its key, which
 * lets a resource reject stale writes (the sequencers in Burrows, "The Chubby Lock
 * Service", 2006; Kleppmann, "How to do distributed locking", 2016).
 *
 * <h2>From acquire to release</h2>
 * <ol>
 * <li><strong>Reenter.</strong> {@link DefaultDistributedLock} first checks
 * {@link ThreadLeases}. A thread that already holds the lock reacquires it locally.
 * <li><strong>Enqueue.</strong> Otherwise the thread adds a {@link Waiter} to the key's
 * {@link LockStateMachine} and waits for the waiter to complete.
 * <li><strong>Request.</strong> The state machine sends one {@link GrantRequest} on
 * behalf of all its waiters. If another instance holds the lock, the store queues the
 * request, and the state machine resends it after a notification or a poll delay, unless
 * the store delivers the grant as a delayed response.
 * <li><strong>Grant.</strong> The store responds with a {@link Grant}, which belongs to
 * the instance and contains 64 tokens. The first waiter receives a {@link HeldLease} with
 * one of them, which application code holds through a {@link LeaseHandle}.
 * <li><strong>Renew.</strong> {@link LeaseRenewer} extends the grant in the background.
 * <li><strong>Release.</strong> Closing the last handle ends the lease. A grant that is
 * less than 20 ms old passes to the next local waiter, whose lease takes the next token.
 * Otherwise {@link ReleaseRetrier} returns it to the store, which hands the lock over to
 * the longest-waiting instance.
 * <li><strong>Lose.</strong> A lease is lost if the store rejects a renewal or none is
 * confirmed in time. The state machine then requests the lock for the next waiter. A
 * lease that is revoked or exceeds its {@code maxHold} is also lost, but keeps the lock
 * until it is released or its grant expires.
 * </ol>
 * <p>
 * A permit or a read lock takes the same steps, except that its waiter first passes
 * through a {@link SharedWaiterQueue} and then has a dedicated state machine and request.
 * {@code docs/internals/design.md} describes these <em>shared grants</em>.
 * <p>
 * Requests, renewals and releases pass through the {@link CommandQueue}, where a burst
 * waits for its turn without delaying the renewals.
 * <p>
 * In a leader election, {@link DefaultLeadership} repeats these steps, and each lease
 * belongs to a {@link Term}, which stops the leader's work before the lock is released.
 * <p>
 * {@link LockStateMachine} makes the decisions in steps 2 to 7, so read it first. The
 * store's side of each step is in {@link io.dlock.internal.store.StoredLock}, and for
 * Redis in {@code acquire.lua}, {@code renew.lua} and {@code release.lua}.
 * {@link DefaultLockRegistry} is the entry point, {@link RegistrySession} creates what
 * all keys share between start and stop, {@link ActiveLocks} keeps the state machines of
 * a session, and {@link GracefulShutdown} ends it.
 * <p>
 * Points in time of type {@code long} are readings of {@link Timer#nanoTime()}. They may
 * overflow and are compared by subtraction.
 *
 * <h2>Who may change a lease</h2>
 * <p>
 * <strong>Only its {@link LockStateMachine} starts, extends or ends a lease</strong>, and
 * only within a transition. All other code requests the change from the state machine:
 * <ul>
 * <li>The holder closes the last {@link LeaseHandle}, which calls
 * {@link LockStateMachine#release}. So does an acquisition whose caller has left.
 * <li>{@link LeaseRenewer} passes the store's response to
 * {@link LockStateMachine#onRenewResponse}, which extends the grant or marks the lease as
 * lost. An operator's revocation also arrives this way.
 * <li>The {@code maxHold} timer calls {@link LockStateMachine#invalidate}, and a fence
 * that has seen a greater token reaches {@link LockStateMachine#onStaleToken}.
 * {@link GracefulShutdown} invalidates the leases that are still in use and releases the
 * others.
 * <li>Expiry needs no caller: the lease is invalid as soon as the clock says so, and the
 * next transition records the loss.
 * </ul>
 * <p>
 * The rest of a {@link HeldLease}, such as its handles, listeners and display name, does
 * not affect its validity and changes through its own methods. Code outside this package
 * sees a lease as a {@link io.dlock.Lease}, a {@link LeaseControl} (annotated methods,
 * jobs and workers) or a {@link TransactionalLease} (transactions), and the registry as
 * an {@link InternalRegistry}. Only the code that creates or starts the registry refers
 * to {@link DefaultLockRegistry}.
 */
@NullMarked
package io.dlock.internal.core;

import org.jspecify.annotations.NullMarked;
