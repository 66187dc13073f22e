/**
 * Auto-configuration, configuration properties and connection details for dlock.
 *
 * <h2>From properties to events</h2>
 * <p>
 * {@link io.dlock.autoconfigure.DlockAutoConfiguration} is the entry point. With Redis,
 * each of the following steps builds on the previous one:
 * <ol>
 * <li><b>Properties.</b> {@link io.dlock.autoconfigure.DlockProperties} binds
 * {@code dlock.*}, and {@code DlockPropertiesValidator} validates the values. The address
 * is typically {@code dlock.host} and {@code dlock.port}, or {@code dlock.sentinel.*}. A
 * {@link io.dlock.autoconfigure.DlockRedisConnectionDetails} bean takes precedence. If
 * neither is present, dlock uses the application's Redis connection settings.
 * <li><b>Connection factory.</b> {@code RedisConnectionConfiguration} creates the
 * {@code dlockRedisConnectionFactory} bean for that address. The bean is not an autowire
 * candidate, so the application's templates do not use it.
 * <li><b>Store.</b> {@code RedisStoreConfiguration} passes the factory to
 * {@code RedisLockStore}, which runs the lock scripts and follows Sentinel failovers.
 * <li><b>Registry.</b> {@code DlockAutoConfiguration} creates the
 * {@link io.dlock.LockRegistry} bean, which acquires, renews and releases locks in that
 * store. {@code RegistryLifecycle} starts and stops the registry with the application
 * context. The instance joins the configured elections when the application is ready.
 * <li><b>Events.</b> The registry passes each {@link io.dlock.event.LockEvent} to
 * {@code ContextEventDispatcher}, which publishes it to the application's
 * {@code @EventListener} methods.
 * </ol>
 *
 * <h2>Other configurations</h2>
 * <ul>
 * <li>{@code LockAnnotationConfiguration} enables
 * {@link io.dlock.annotation.SingletonJob @SingletonJob} and the other annotations.
 * <li>{@code JdbcStoreConfiguration} and {@code MemoryStoreConfiguration} are
 * alternatives to steps 2 and 3.
 * <li>{@code TransactionConfiguration} holds locks until the transaction completes, and
 * {@code FenceConfiguration} rejects stale commits.
 * <li>The remaining auto-configurations integrate with optional libraries, such as
 * Actuator, Micrometer and ShedLock.
 * </ul>
 */
@NullMarked
package io.dlock.autoconfigure;

import org.jspecify.annotations.NullMarked;
