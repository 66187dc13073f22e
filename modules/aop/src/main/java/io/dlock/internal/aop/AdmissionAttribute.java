package io.dlock.internal.aop;

import io.dlock.internal.core.AdmissionRequest;
import io.dlock.internal.core.InternalRegistry;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a method whose calls wait for their locks or their permit.
 */
public interface AdmissionAttribute extends LockAttribute {

	/** Returns what a call with the given arguments has to acquire. */
	AdmissionRequest createRequest(InternalRegistry registry, @Nullable Object[] arguments);

	/** Returns the name under which the calls are observed. */
	String observationName();

}
