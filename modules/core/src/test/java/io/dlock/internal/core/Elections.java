package io.dlock.internal.core;

import io.dlock.Leadership;
import io.dlock.LockRegistry;

import static org.awaitility.Awaitility.await;

/**
 * Waits until a leader's start listeners have returned. Neither {@code isLeader()} nor
 * the acquired event shows that, and a term that ends earlier publishes its end twice and
 * releases its lock late. Applies only to the first term since the registry started.
 */
public final class Elections {

	private Elections() {
	}

	/** Joins an election, and waits until this instance has started as its leader. */
	public static Leadership win(LockRegistry registry, String key) {
		Leadership leadership = registry.joinElection(key);
		await().until(leadership::isLeader);
		awaitStartListeners(registry);
		return leadership;
	}

	/** Waits for the start listeners of every election that the registry has joined. */
	public static void awaitStartListeners(LockRegistry registry) {
		await("start listeners").until(((DefaultLockRegistry) registry).whenLeadersStarted()::isDone);
	}

}
