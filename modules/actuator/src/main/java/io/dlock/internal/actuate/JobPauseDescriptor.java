package io.dlock.internal.actuate;

import org.springframework.boot.actuate.endpoint.OperationResponseBody;

/**
 * Description of a job that was paused or resumed.
 *
 * @param name the name of the job
 * @param paused whether its schedule is now paused
 */
public record JobPauseDescriptor(String name, boolean paused) implements OperationResponseBody {
}
