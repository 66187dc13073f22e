package io.dlock.internal.actuate;

import java.util.List;

import org.springframework.boot.actuate.endpoint.OperationResponseBody;

/**
 * Description of an application's jobs.
 *
 * @param jobs the {@code @SingletonJob} methods
 * @param unprotectedTasks the {@code @Scheduled} methods that run on every instance
 */
public record JobsDescriptor(List<JobDescriptor> jobs, List<String> unprotectedTasks) implements OperationResponseBody {
}
