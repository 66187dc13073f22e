/**
 * Implementation of dlock. Nothing in this package or its subpackages is API, and any of
 * it can change in any release.
 * <ul>
 * <li>{@code core} manages the life of a lock from acquire to release. Start with its
 * package documentation.
 * <li>{@code store} defines the commands that {@code core} sends, and its subpackages
 * implement them. {@code store.redis} describes Sentinel failover.
 * <li>{@code transaction} binds locks to transactions, and {@code fence} rejects their
 * stale commits. {@code sql} contains what the fence shares with the JDBC store.
 * <li>{@code aop} finds lock annotations and runs a method under its locks.
 * <li>{@code job} and {@code worker} build on {@code aop}. The package documentation of
 * {@code job} explains why a scheduled execution runs once.
 * <li>{@code reactive} runs publishers and coroutines under locks.
 * <li>{@code actuate} provides the endpoint, the health indicator and the metrics.
 * <li>{@code lifecycle} ties the registry to the application context, and
 * {@code diagnostics} reports configuration mistakes.
 * <li>{@code shedlock} adapts the registry to ShedLock.
 * <li>{@code testsupport} provides an in-memory registry that tests can control.
 * </ul>
 */
@NullMarked
package io.dlock.internal;

import org.jspecify.annotations.NullMarked;
