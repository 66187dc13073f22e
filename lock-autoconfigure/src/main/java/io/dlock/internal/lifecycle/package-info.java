/**
 * Ties the registry, its events and the start of jobs and workers to the application
 * context. Start with {@link io.dlock.internal.lifecycle.RegistryLifecycle}.
 *
 * <h2>Shutdown</h2>
 * <p>
 * The registry runs in phase 1024, so it starts after connection factories and stops
 * after web servers, schedulers and executors, whose work may hold locks. In the
 * following steps, the <em>timeout</em> is
 * {@code spring.lifecycle.timeout-per-shutdown-phase}:
 * <ol>
 * <li>On the {@code ContextClosedEvent}, the registry drains, so no term begins and later
 * firings claim nothing. Pending retries are cancelled.
 * <li>{@code WorkerSupervisor} interrupts the workers, and Spring then stops message
 * listeners and the web server.
 * <li>{@code LeaderLifecycle} ends the terms, but an additional handle keeps each lock
 * while Spring waits for its thread pools.
 * <li>{@code ExecutorWait} waits for the executors with {@code await-termination}, which
 * Spring itself awaits only when it destroys them. The wait ends early when no lock has
 * been used for a second, because a task may be a loop that only a destruction callback
 * ends.
 * <li>Each leader's lock is released once its listeners and calls have returned. Until
 * then, all callers can still lock, because a stop listener may depend on them.
 * <li>New claims and callers that hold nothing are rejected, so that a backlog cannot
 * start work for which no time is left. {@code GracefulShutdown} waits for the holders
 * during the rest of the timeout. A pending claim counts as a holder, because the store
 * may already have recorded its execution.
 * <li>Leases that are still in use are lost, but their locks stay taken until the work
 * ends or the TTL expires.
 * <li>Destruction callbacks can lock again.
 * <li>When the registry is destroyed, steps 6 and 7 run again, the remaining locks are
 * released, job outcomes are reported, and the store is closed.
 * </ol>
 * <p>
 * The registry is destroyed after the beans that depend on it, and
 * {@code RegistryDependencyPostProcessor} records that dependency for beans with lock
 * annotations. With a connection factory that the application supplies, the registry
 * stops in phase 1024 instead, while it can still release its locks. A context that is
 * only paused waits for its workers and leaders, but gives other holders no grace period.
 */
@NullMarked
package io.dlock.internal.lifecycle;

import org.jspecify.annotations.NullMarked;
