package io.dlock.stacks.scenario;

/**
 * What the shop is asked to do. {@code Scenarios} has the steps.
 */
public enum Scenario {

	/** One thread makes transfers that lock first, one of which fails. */
	ONE_THREAD,

	/** Three threads on two instances make transfers to one account, and lock first. */
	CONTENTION,

	/** A transaction reads its target, and then locks. */
	LATE_LOCK,

	/** A transaction writes with plain SQL, and then locks. */
	LATE_LOCK_AFTER_WRITE,

	/** A transaction reads its target, another credits it, and then the first locks. */
	LATE_LOCK_WITH_STALE_READ,

	/** A transaction reads an unrelated account before another credits its target. */
	LATE_LOCK_WITH_STALE_SNAPSHOT,

	/** A request reads its target, and then locks first. */
	EARLY_READ,

	/** A request reads its target, another credits it, and then the first locks. */
	EARLY_READ_WITH_STALE_READ,

	/** A request reads an unrelated account before another credits its target. */
	EARLY_READ_WITH_STALE_SNAPSHOT,

	/** A batch locks for each item, and skips the items that fail. */
	BATCH,

	/** The network delays a commit until another instance has the lock. */
	DELAYED_COMMIT

}
