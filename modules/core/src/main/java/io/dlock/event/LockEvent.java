package io.dlock.event;

import io.dlock.LockKind;
import io.dlock.LockRegistry;

import org.springframework.context.ApplicationEvent;

/**
 * Base class of the events that report the lifecycle of a lock. Events are local: each
 * instance receives only those of its own locks. The source of an event is the
 * {@link LockRegistry}.
 * <p>
 * Events are published for all locks, including those of jobs, so a listener usually
 * filters by key: <pre>
 * &#64;EventListener(condition = "#event.key == 'imports'")
 * void startImports(LockAcquiredEvent event) {
 *     ...
 * }
 * </pre>
 * <p>
 * A component controlled by such a listener must not start automatically, or it runs on
 * every instance. For a message listener container, disable {@code autoStartup}.
 * <p>
 * Each permit and read lock has its own events, although concurrent ones share a fencing
 * token.
 * <p>
 * A blocking method, such as {@link io.dlock.DistributedLock#lock()}, publishes most
 * events on the calling thread. All other events, including losses and any release at the
 * end of the caller's transaction, are published on dlock's event threads, where a
 * listener may block without delaying renewals. Listeners must therefore not correlate
 * events through thread-local state.
 * <p>
 * Listeners can be invoked concurrently, and their exceptions are logged. An exception
 * does not affect the lock, except that a failed start ends the term of a
 * {@linkplain io.dlock.Leadership leader}. Events that occur while beans are being
 * created are deferred until the application context starts.
 * <p>
 * Events are immutable. Later versions may add subclasses.
 *
 * @since 0.1.0
 */
public abstract class LockEvent extends ApplicationEvent {

	/** The key of the lock. */
	private final String key;

	/** The feature for which the lock is used. */
	private final LockKind kind;

	/** The ID of the publishing instance, kept because the source is transient. */
	private final String instanceId;

	LockEvent(LockRegistry source, String key, LockKind kind) {
		super(source);
		this.key = key;
		this.kind = kind;
		this.instanceId = source.instanceId();
	}

	/**
	 * Returns the key of the lock.
	 * @return the key
	 */
	public String getKey() {
		return this.key;
	}

	/**
	 * Returns the feature for which the lock is used, such as a job or a semaphore.
	 * @return the kind of lock
	 */
	public LockKind getKind() {
		return this.kind;
	}

	/**
	 * Returns the {@linkplain LockRegistry#instanceId() ID} of the instance that
	 * published this event.
	 * @return the instance ID
	 */
	public String getInstanceId() {
		return this.instanceId;
	}

	/** Formats the fields of the subclass for {@link #toString()}. */
	abstract String details();

	@Override
	public final String toString() {
		return "%s[key=%s, kind=%s, %s, instanceId=%s]".formatted(getClass().getSimpleName(), this.key, this.kind,
				details(), this.instanceId);
	}

}
