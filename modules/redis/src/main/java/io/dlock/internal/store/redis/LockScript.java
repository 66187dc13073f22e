package io.dlock.internal.store.redis;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;

import io.lettuce.core.RedisNoScriptException;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.api.async.RedisScriptingAsyncCommands;

import org.springframework.data.redis.core.script.DigestUtils;

/**
 * The Lua scripts, one per operation. Each is loaded from the resource of the same name,
 * whose header describes its keys, arguments and result. A line of the form
 * {@code --#include file.lua} is replaced with the contents of that file.
 */
enum LockScript {

	ACQUIRE, RELEASE, RENEW, RESTORE, REVOKE, DESCRIBE, FIND_GRANTS, PUBLISH, MARK;

	private static final String INCLUDE_DIRECTIVE = "--#include ";

	private final String source = load(name().toLowerCase(Locale.ROOT) + ".lua");

	private final String digest = DigestUtils.sha1DigestAsHex(this.source);

	/**
	 * Runs the script by its digest, and sends the source if Redis has not cached it.
	 * @param resender sends the fallback {@code EVAL} command
	 */
	CompletableFuture<List<Object>> run(RedisScriptingAsyncCommands<String, String> commands,
			Function<Supplier<CompletableFuture<List<Object>>>, CompletableFuture<List<Object>>> resender,
			String[] keys, String... arguments) {
		return commands.<List<Object>>evalsha(this.digest, ScriptOutputType.MULTI, keys, arguments)
			.toCompletableFuture()
			.exceptionallyCompose((failure) -> {
				if (!(failure instanceof RedisNoScriptException)) {
					return CompletableFuture.failedFuture(failure);
				}
				return resender.apply(() -> runSource(commands, keys, arguments));
			});
	}

	/** Runs the script by its source, which Redis then caches. */
	CompletableFuture<List<Object>> runSource(RedisScriptingAsyncCommands<String, String> commands, String[] keys,
			String... arguments) {
		// The client's script charset may differ from that of the digest.
		byte[] script = this.source.getBytes(StandardCharsets.UTF_8);
		return commands.<List<Object>>eval(script, ScriptOutputType.MULTI, keys, arguments).toCompletableFuture();
	}

	private static String load(String file) {
		try (InputStream content = Objects.requireNonNull(LockScript.class.getResourceAsStream(file), file)) {
			return new String(content.readAllBytes(), StandardCharsets.UTF_8).lines()
				.map(LockScript::resolveInclude)
				.collect(Collectors.joining("\n"));
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
	}

	private static String resolveInclude(String line) {
		return line.startsWith(INCLUDE_DIRECTIVE) ? load(line.substring(INCLUDE_DIRECTIVE.length())) : line;
	}

}
