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
 * the instance and contains 64 tokens. The first waiter receives a {@link LeaseState}
 * with one of them, which application code holds through a {@link LeaseHandle}.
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
 * {@link DefaultLockRegistry} is the entry point, {@link SessionLifecycle} starts and
 * stops it, {@link RegistrySession} creates what all keys share between start and stop,
 * {@link ActiveLocks} keeps the state machines of a session, and {@link GracefulShutdown}
 * ends it.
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
 * The rest of a {@link LeaseState}, such as its handles, listeners and display name, does
 * not affect its validity and changes through its own methods. Code outside this package
 * sees a lease as a {@link io.dlock.Lease}, a {@link LeaseControl} (annotated methods,
 * jobs and workers) or a {@link TransactionLeaseView} (transactions), and the registry as
 * an {@link InternalRegistry}. Only the code that creates or starts the registry refers
 * to {@link DefaultLockRegistry}.
 *
 * <h2>Transitions and unknown outcomes</h2>
 * <p>
 * A state machine is idle, acquiring or holding, and each event is one atomic transition.
 * Requests, releases and user code go through {@link DeferredActions}, which runs them in
 * transition order once the state is unlocked. A release and the next request thus cannot
 * overtake each other. Renewals and retried releases bypass that queue, because the store
 * tolerates them in any order.
 * <p>
 * A renewal is also how a holder learns of a loss, so its interval is a third of the TTL,
 * but at most 3.3 seconds. One with an unknown outcome neither extends nor ends the
 * lease, and is retried until the lease expires.
 * <p>
 * A failed request is retried under the same ID while a waiter needs it, and is released
 * otherwise. The last waiter to leave completes only after that release has been
 * attempted, because until then the store could still hand the lock over. A release does
 * not wait for a renewal in flight. If that renewal arrives second and restores the
 * grant, the release is sent again. If it arrives after its timeout, it can block the
 * lock for one TTL.
 * <p>
 * A lost lease keeps its lock until its work ends, so that cleanup does not overlap with
 * the next holder. It is no longer renewed, so work that hangs keeps the lock for the
 * rest of the TTL at most. A leaked lock is logged but not released, because its work may
 * still be running. {@link ScopedHolds} keeps later requests on the thread from
 * inheriting it, unless the request's scope ends on another thread.
 *
 * <h2>Bursts and outages</h2>
 * <p>
 * The {@link CommandQueue} does not affect the protocol, because waiting is equivalent to
 * sending later: a command is created only when its turn comes. While the store keeps
 * responding, time in that queue does not count as an outage. A wait ends as follows:
 * <ul>
 * <li>Without a timeout, it fails once the store has been unavailable for a TTL, unless
 * it is an election ({@link Waiter#shouldGiveUp}).
 * <li>With a timeout and an unknown holder, it ends when both its timeout and the command
 * timeout have elapsed. It reports a timeout if the store is busy, and an outage
 * otherwise ({@link Waiter#isTimeoutAnOutage}).
 * <li>With a timeout and a known holder, it ends at its own timeout, but may await one
 * final response.
 * <li>A call that does not wait awaits its turn, and fails after the command timeout if
 * the store is silent.
 * <li>A release awaits its turn and the response, and is retried in the background if it
 * fails.
 * </ul>
 * <p>
 * {@link OutageTracker} explains when an outage starts and ends.
 *
 * <h2>Shared grants</h2>
 * <p>
 * Semaphores and read-write locks are one mechanism, whose rules in the store are
 * described by {@link io.dlock.internal.store}. Only the oldest waiters of a key have a
 * request there. A request carries the age of its waiter, so one that is sent late still
 * sorts ahead of younger ones. Each submitted waiter has a separate state machine with a
 * fixed grant ID, and there is no local handover.
 * <p>
 * Reentrancy is by key. An exclusive lease satisfies nested requests for either lock,
 * whereas a read lock satisfies only nested reads. A permit is never bound to a thread or
 * a transaction, so reentrancy and fencing need no special case for it. Code that runs
 * work sees only an {@link Admission}. Work continues after its permit has expired, so
 * {@link OpenPermits} stops it at {@code maxHold} or at shutdown.
 *
 * <h2>Events</h2>
 * <p>
 * A <em>released</em> event waits for the listeners of <em>acquired</em>. A <em>lost</em>
 * event does not, because work must stop promptly, and is redelivered if it overtakes
 * them. After an {@code OutOfMemoryError}, which can drop any task, {@link HeapRecovery}
 * resumes the renewals and these events. A call that was in progress on an application
 * thread can still leak its lease.
 */
@NullMarked
package io.dlock.internal.core;

import org.jspecify.annotations.NullMarked;
