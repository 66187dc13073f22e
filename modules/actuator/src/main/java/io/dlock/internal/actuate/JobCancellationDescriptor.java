package io.dlock.internal.actuate;

import org.springframework.boot.actuate.endpoint.OperationResponseBody;

/**
 * Description of a job's cancellation.
 *
 * @param name the name of the job
 * @param cancelled whether the cancellation was recorded, which does not imply that the
 * execution has already ended
 */
public record JobCancellationDescriptor(String name, boolean cancelled) implements OperationResponseBody {
}
