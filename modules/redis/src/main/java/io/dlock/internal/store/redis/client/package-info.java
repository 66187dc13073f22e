/**
 * Creates Lettuce connections with the application's current settings and credentials,
 * and classifies their errors. The store and the Sentinel client both build on this
 * package.
 * <ul>
 * <li>{@link DedicatedConnectionFactory} is dlock's own factory, and
 * {@link ConnectionFactories} reads the settings of the application's.
 * <li>{@link RotatingCredentials} supplies the current credentials and TLS material to
 * each handshake.
 * <li>{@link UnsentCommandDiscarder} resets an abandoned connection, so that its commands
 * are not retransmitted.
 * <li>{@link RedisErrors} classifies errors, and {@link RedisErrorTranslator} adds
 * advice.
 * </ul>
 */
@NullMarked
package io.dlock.internal.store.redis.client;

import org.jspecify.annotations.NullMarked;
