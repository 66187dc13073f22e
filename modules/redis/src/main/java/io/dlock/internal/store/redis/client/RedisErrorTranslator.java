package io.dlock.internal.store.redis.client;

import java.util.List;
import java.util.regex.Pattern;

import io.dlock.internal.store.CommandRejectedException;
import io.dlock.internal.store.CorruptLockDataException;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisConnectionException;
import io.lettuce.core.RedisException;

/**
 * Turns the errors of Redis and Lettuce into exceptions for users, and appends advice to
 * the common ones. {@link RedisErrors} classifies them.
 */
public final class RedisErrorTranslator {

	/**
	 * Matches the errors from unsupported versions. In Redis 2, EXISTS takes only one
	 * key. Up to Redis 4, a script cannot write after TIME. Up to Redis 5, SET has no
	 * KEEPTTL option, and AUTH accepts no username.
	 */
	private static final String OLD_VERSION = "Wrong number of args calling Redis command From Lua"
			+ "|after non deterministic commands|Error running script.*ERR syntax error|arguments for 'auth'";

	/**
	 * Matches a timeout during a DNS lookup. Lettuce closes the channel and, once the
	 * lookup completes, reports only the closed channel. A cluster client stops waiting
	 * before then. A server that closes the channel during the TLS handshake does not
	 * count.
	 */
	private static final String PENDING_LOOKUP = "Unable to connect to \\S+ (\\S+ClosedChannelException(?!.*SSL/TLS)|Timeout after)";

	/** The first remedy that matches an error applies. */
	private static final List<Remedy> REMEDIES = List.of(
			Remedy.always(RedisErrors.LOGIN_REJECTED,
					"set dlock.username and dlock.password, dlock.sentinel.username and dlock.sentinel.password,"
							+ " or their spring.data.redis equivalents if those configure this address"),
			Remedy.always(RedisErrors.FORBIDDEN_KEY,
					"grant the Redis user the keys that begin with dlock.key-prefix, such as ~dlock:*, or change that property"),
			Remedy.always(RedisErrors.FORBIDDEN,
					"grant the Redis user the permissions listed in the dlock documentation"),
			Remedy.always("WRONGTYPE", "another program has written to the keys of this lock. Delete them"),
			Remedy.always(RedisErrors.REPLICA,
					"the server is a replica. Unless a failover is in progress, configure the address of the master"
							+ " or use Sentinel"),
			Remedy.forSetup("MOVED|not allowed in cluster mode",
					"the server is a cluster node. Set dlock.cluster.nodes"),
			Remedy.always("TRYAGAIN",
					"the slot of this lock is migrating. If no resharding is in progress, run redis-cli --cluster fix"),
			Remedy.forSetup("does not monitor a master",
					"set dlock.sentinel.master to the name that the sentinels use"),
			Remedy.forSetup("unknown command .CLUSTER", "the server is a sentinel. Set dlock.sentinel.nodes"),
			Remedy.forSetup("unknown command .EVALSHA",
					"the server is a sentinel or does not permit Lua scripts. For sentinels, set dlock.sentinel.nodes"),
			Remedy.always(OLD_VERSION, "dlock requires Redis 6.0 or later. Upgrade the server"),
			Remedy.always("bad lua script", "set script_check_enable to 0 in the parameters of the managed service"),
			Remedy.forSetup("unknown command .SENTINEL|cluster support disabled",
					"the server is neither a sentinel nor a cluster node. Set dlock.host"),
			Remedy.always(RedisErrors.UNKNOWN,
					"configure the server to allow the commands listed in the dlock documentation"),
			Remedy.forSetup("not an SSL/TLS record|handshake timed out",
					"the server does not use TLS on this port. Configure its TLS port, or set dlock.ssl.enabled to false"),
			Remedy.always("certificate_required",
					"the server requires a client certificate. Add a key store to the bundle in dlock.ssl.bundle or"
							+ " spring.data.redis.ssl.bundle, or set tls-auth-clients to no on the server"),
			// TLS 1.2 has no specific alert for a missing client certificate.
			Remedy.always("fatal alert: handshake_failure",
					"if the server requires a client certificate, add a key store to the bundle in dlock.ssl.bundle or"
							+ " spring.data.redis.ssl.bundle. Otherwise, check that both sides have a cipher suite in common"),
			Remedy.always("PKIX|certificate|No (subject|name)|fatal alert",
					"set dlock.ssl.bundle to a bundle that matches the server's certificate, and use the host name"
							+ " in that certificate. If you cannot, replace the dlock.* address with spring.data.redis.url,"
							+ " and set the verify mode in a LettuceClientConfigurationBuilderCustomizer"),
			Remedy.forSetup("SUBSCRIBE failed",
					"if this is a proxy that does not support the command, set dlock.host to Redis itself"),
			Remedy.forSetup("first byte: ",
					"check dlock.host and dlock.port. If the server uses TLS, set dlock.ssl.enabled to true"),
			Remedy.forSetup("closed prematurely|Connection reset",
					"check dlock.host and dlock.port. If they lead to a proxy, check that it can reach Redis and"
							+ " accepts the HELLO command. If the server uses TLS, set dlock.ssl.enabled to true"),
			Remedy.always("NoClassDefFoundError|NoSuchMethodError|NoSuchFieldError|AbstractMethodError",
					"the versions of Lettuce and Netty are probably incompatible. Use those that Spring Boot manages"),
			Remedy.always(PENDING_LOOKUP,
					"the DNS lookup or the connection attempt probably took longer than dlock.connect-timeout."
							+ " Check the name server and the network, or increase that timeout"),
			Remedy.forSetup("timed out after",
					"if the application's own Redis client connects, its timeouts may be longer."
							+ " A slow DNS lookup also counts towards the timeout."
							+ " Increase dlock.connect-timeout and dlock.command-timeout"));

	/** The script location that Redis 6 puts before the error code. */
	private static final String SCRIPT_PREFIX = "^(ERR Error running script \\(call to \\w+\\): )?(@\\w+: ?\\d+: )+-";

	/** The arguments of an unknown command, which may include a password. */
	private static final String ARGUMENTS = ", with args beginning with:.*";

	/** Advice from Redis 4 that only the author of a script could follow. */
	private static final String SCRIPT_ADVICE = "\\. Call redis\\.replicate_commands.*";

	/** The final period, and the script location that Redis 7 appends. */
	private static final String SCRIPT_SUFFIX = "\\.?( script: \\w+, on .*)?\\s*$";

	private static final Pattern OMITTED_DETAILS = Pattern
		.compile(SCRIPT_PREFIX + "|" + ARGUMENTS + "|" + SCRIPT_ADVICE + "|" + SCRIPT_SUFFIX, Pattern.DOTALL);

	private RedisErrorTranslator() {
	}

	/** Translates the failure of a command. */
	public static Throwable translate(Throwable failure) {
		Throwable cause = RedisErrors.unwrap(failure);
		if (cause instanceof RedisCommandExecutionException) {
			return rejection(String.valueOf(cause.getMessage()));
		}
		return (cause instanceof LinkageError) ? translateReconnectFailure(cause) : cause;
	}

	/**
	 * Translates a failure to connect for the first time.
	 * @param addressHint how the application's own connection differs, or an empty string
	 */
	public static Throwable translateConnectFailure(Throwable failure, String addressHint) {
		return connectionFailure(withAdvice(RedisErrors.describe(failure), false) + addressHint, failure);
	}

	/**
	 * Translates a failure to reconnect. The address, the topology, TLS and the timeouts
	 * have worked before, so the result gives no advice about them, except that a DNS
	 * lookup can become slow at any time.
	 */
	public static Throwable translateReconnectFailure(Throwable failure) {
		return connectionFailure(withAdvice(RedisErrors.describe(failure), true), failure);
	}

	/**
	 * Translates a failure to reach the master that the sentinels announce.
	 * @param reachedBefore whether the address has worked, which rules out the settings
	 */
	public static Throwable translateUnreachableMaster(Throwable failure, String address, boolean reachedBefore) {
		String advice = reachedBefore ? ""
				: ". If that server is running, they must announce an address that this instance can reach"
						+ " within dlock.connect-timeout. Check 'sentinel monitor' and 'sentinel announce-hostnames' on the"
						+ " sentinels, and replica-announce-ip and replica-announce-port on the Redis servers. If they use TLS, so must the sentinels and dlock";
		return connectionFailure(
				RedisErrors.describe(failure) + ": the sentinels supplied the address " + address + advice, failure);
	}

	/**
	 * Translates a failure to reach a master that the sentinels no longer announce.
	 * @param reports what each sentinel reports instead
	 */
	public static Throwable translateUnreportedMaster(Throwable failure, String address, String reports) {
		return connectionFailure("%s: no sentinel reports the last known master %s any longer (%s)"
			.formatted(RedisErrors.describe(failure), address, reports), failure);
	}

	/** Translates a mismatch between a master's certificate and its announced address. */
	public static Throwable translateMisnamedMaster(Throwable failure) {
		String advice = "the sentinels must announce a host name that is in the master's certificate. Set"
				+ " replica-announce-ip on every Redis server to its host name. On the sentinels, enable"
				+ " resolve-hostnames and announce-hostnames, and use a host name in 'sentinel monitor'";
		return connectionFailure(RedisErrors.describe(failure) + ": " + advice, failure);
	}

	/** Omits Lettuce's exceptions as causes, because they may contain a password. */
	private static Throwable connectionFailure(String message, Throwable failure) {
		Throwable cause = RedisErrors.unwrap(failure);
		return new RedisConnectionException(message, (cause instanceof RedisException) ? null : cause);
	}

	/** Creates the exception for an error reply of Redis. */
	public static CommandRejectedException rejection(String error) {
		String message = withAdvice(error, false);
		return error.contains("WRONGTYPE") ? new CorruptLockDataException(message)
				: new CommandRejectedException(message);
	}

	private static String withAdvice(String error, boolean connectedBefore) {
		String message = OMITTED_DETAILS.matcher(error).replaceAll("");
		for (Remedy remedy : REMEDIES) {
			if (remedy.pattern().matcher(error).find()) {
				return (remedy.setupOnly() && connectedBefore) ? message : message + ": " + remedy.advice();
			}
		}
		return message;
	}

	/**
	 * Advice for the errors that match a pattern.
	 *
	 * @param setupOnly whether the advice concerns settings that one successful
	 * connection proves correct. Credentials and certificates do not count, as they can
	 * be rotated
	 */
	private record Remedy(Pattern pattern, String advice, boolean setupOnly) {

		static Remedy always(String regex, String advice) {
			return new Remedy(Pattern.compile(regex), advice, false);
		}

		static Remedy forSetup(String regex, String advice) {
			return new Remedy(Pattern.compile(regex), advice, true);
		}

	}

}
