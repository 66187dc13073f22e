package io.dlock.internal.transaction;

/** Through which JDBC connections a commit takes advisory locks. */
public enum GatePolicy {

	NEVER,

	/** Only through the tested connections of a plain pool. */
	IF_TESTED,

	/** Through any wrapper around an official driver. */
	ALWAYS

}
