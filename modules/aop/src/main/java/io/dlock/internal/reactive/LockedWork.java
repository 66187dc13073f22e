package io.dlock.internal.reactive;

import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

import io.dlock.internal.core.Admission;
import io.dlock.internal.core.CallContext;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import reactor.util.context.ContextView;

/**
 * The work of one subscription whose locks have been acquired.
 *
 * @param <T> the element type
 * @param context the locks and the job that the work sees
 * @param publisher the work itself
 * @param finish releases the locks of the work, and converts its failure, if any, to the
 * failure for the subscriber
 */
public record LockedWork<T>(CallContext context, Publisher<T> publisher,
		Function<@Nullable Throwable, CompletableFuture<@Nullable Throwable>> finish) {

	/** Creates the work once the locks are held. */
	@FunctionalInterface
	public interface Factory<T> {

		LockedWork<T> create(CallContext enclosing, Admission admission, ContextView subscriberContext);

	}

}
