/**
 * Creates Lettuce connections with the application's current settings and credentials,
 * and classifies their errors. The store and the Sentinel client both build on this
 * package.
 */
@NullMarked
package io.dlock.internal.store.redis.client;

import org.jspecify.annotations.NullMarked;
