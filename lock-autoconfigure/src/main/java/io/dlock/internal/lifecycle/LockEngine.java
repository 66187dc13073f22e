package io.dlock.internal.lifecycle;

import io.dlock.internal.core.DefaultLockRegistry;

/**
 * The bean through which dlock's own components reach the registry. It is not a
 * {@link io.dlock.LockRegistry}, so an application that decorates or mocks that type
 * affects only its own code.
 *
 * @param registry the registry, which is never a proxy or a test double
 */
public record LockEngine(DefaultLockRegistry registry) {

	/** The name of the bean. */
	public static final String BEAN_NAME = "dlockEngine";

}
