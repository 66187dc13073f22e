package io.dlock.internal.actuate;

import org.springframework.boot.actuate.endpoint.OperationResponseBody;

/**
 * Description of a force-released lock.
 *
 * @param key the key of the lock
 * @param instanceId the instance whose lease was revoked
 * @param fencingToken the fencing token of the revoked lease
 */
public record LockReleaseDescriptor(String key, String instanceId, long fencingToken) implements OperationResponseBody {
}
