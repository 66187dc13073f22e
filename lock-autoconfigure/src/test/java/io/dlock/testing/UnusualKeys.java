package io.dlock.testing;

import java.util.List;
import java.util.stream.Stream;

/**
 * Lock keys that would cause collisions or injection unless they are treated as opaque
 * data.
 */
public final class UnusualKeys {

	/** An ordinary key. Many of the others resemble the Redis keys derived from it. */
	public static final String PLAIN = "a";

	private static final List<String> KEYS = List.of(PLAIN, "A", "a ", " a", "a}", "{a}", "{a", "a}:queue", "a}:fence",
			"a}:waiting", "a:queue", ":queue", ":fence", "{", "a}x{b", "a}{a", "a}x{b}:fence", "b}x{a", "dlock:{a}",
			"{}", " ", "*", "?", "[a-z]", "a*", "\\", "%s %d {}", "$1", "'a'", "\"a\"",
			"a'); redis.call('FLUSHALL') --", "]]", "0", "-1", "nil", "false", "L", "T", "1 1 1 10000 dlock:{a}",
			"grants:", "somebody@host:1-2x:7", "somebody@host:1-2x:7 1 1", "é", "e\u0301", "鍵", "🔑", "👩\u200d💻",
			"می\u200cروم", "\ufffd", "\uffff");

	private UnusualKeys() {
	}

	/** Returns distinct, valid keys of up to 500 characters. */
	public static Stream<String> all() {
		return Stream.concat(KEYS.stream(), Stream.of("m".repeat(500), "m".repeat(499) + "n"));
	}

	/** Returns strings that are not valid keys. */
	public static Stream<String> invalid() {
		return Stream.of("", "}", "}a", "}{a}", "\t", "a\n", "a\r\nSET a b\r\n", "a\0b", "\u202ea", "\ufeffa", "\u2028",
				"\ud800", "a\udc00b", "\udc00\ud800", "m".repeat(501), "m".repeat(1_500_000));
	}

}
