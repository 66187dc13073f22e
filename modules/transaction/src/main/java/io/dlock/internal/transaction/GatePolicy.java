package io.dlock.internal.transaction;

/** Through which JDBC connections a commit takes advisory locks. */
public enum GatePolicy {

	NEVER,

	/** Only through the pools, wrappers and drivers that dlock tests. */
	IF_TESTED,

	/** Through any wrapper around an official driver. */
	ALWAYS

}
