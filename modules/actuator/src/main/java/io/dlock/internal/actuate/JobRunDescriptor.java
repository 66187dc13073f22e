package io.dlock.internal.actuate;

import org.springframework.boot.actuate.endpoint.OperationResponseBody;

/**
 * Description of a manually started execution.
 *
 * @param name the name of the job
 * @param instanceId the instance on which the execution runs
 */
public record JobRunDescriptor(String name, String instanceId) implements OperationResponseBody {
}
