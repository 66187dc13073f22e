package io.dlock.internal.reactive;

import reactor.blockhound.BlockHound;
import reactor.blockhound.integration.BlockHoundIntegration;

/**
 * Tells BlockHound about the internal locks that an event loop may briefly wait for. No
 * I/O and no application code runs in these methods.
 */
public final class DlockBlockHoundIntegration implements BlockHoundIntegration {

	private static final String DELAYED_WORK_QUEUE = "java.util.concurrent.ScheduledThreadPoolExecutor$DelayedWorkQueue";

	@Override
	public void applyTo(BlockHound.Builder builder) {
		builder.allowBlockingCallsInside("io.dlock.internal.core.DeferredActions", "lockState")
			// Starting a thread.
			.allowBlockingCallsInside("java.util.concurrent.ThreadPoolExecutor", "addWorker")
			// Scheduling or cancelling a TestLocks timeout or a job retry.
			.allowBlockingCallsInside(DELAYED_WORK_QUEUE, "offer")
			.allowBlockingCallsInside(DELAYED_WORK_QUEUE, "remove")
			// Sending a command.
			.allowBlockingCallsInside("io.lettuce.core.protocol.SharedLock", "incrementWriters")
			// A Redis handshake waits up to 100 ms for another thread to read
			// credentials.
			.allowBlockingCallsInside("io.dlock.internal.store.redis.client.RotatingCredentials", "refresh");
	}

}
