package io.dlock.internal.actuate;

import org.springframework.boot.actuate.endpoint.OperationResponseBody;

/**
 * Description of a failed operation.
 *
 * @param message the reason for the failure
 */
public record ErrorDescriptor(String message) implements OperationResponseBody {
}
