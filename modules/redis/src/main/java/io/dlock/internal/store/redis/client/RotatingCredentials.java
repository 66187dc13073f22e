package io.dlock.internal.store.redis.client;

import java.io.IOException;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.function.Supplier;

import javax.net.ssl.SSLParameters;

import io.dlock.internal.store.StoreTimer;
import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import io.lettuce.core.RedisCredentialsProvider.ImmediateRedisCredentialsProvider;
import io.lettuce.core.SslOptions;
import io.lettuce.core.StaticCredentialsProvider;
import io.netty.handler.ssl.SslContextBuilder;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisPassword;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.lettuce.RedisCredentialsProviderFactory;
import org.springframework.util.StringUtils;

/**
 * Supplies the current credentials and TLS material to each connection attempt. Lettuce
 * calls this class during each handshake, which also covers the connections that it opens
 * by itself in a cluster. This class is thread-safe.
 */
public final class RotatingCredentials implements RedisCredentialsProviderFactory {

	private static final Logger logger = LoggerFactory.getLogger(RotatingCredentials.class);

	/**
	 * How long a handshake waits for the source. It runs on a thread that also delivers
	 * renewals, so a slow source benefits only the next attempt.
	 */
	private static final Duration READ_TIMEOUT = Duration.ofMillis(100);

	private final Supplier<Settings> source;

	private final Settings initial;

	private final Duration connectTimeout;

	/** The latest read of the source. Guarded by {@code this}. */
	private @Nullable Read read;

	private volatile Credentials latest;

	private volatile RedisAddress addressInUse;

	/** Prevents each attempt from repeating a warning. */
	private volatile @Nullable Object lastProblem;

	/** Logs on the calling thread until the store starts and supplies its executor. */
	private volatile Executor logExecutor = Runnable::run;

	/** Reads the source for the first time, and propagates its exceptions. */
	public RotatingCredentials(Supplier<Settings> source, Duration connectTimeout) {
		this.source = source;
		this.connectTimeout = connectTimeout;
		this.initial = source.get();
		this.latest = Credentials.of(this.initial, null);
		this.addressInUse = RedisAddress.of(this.initial.redis());
	}

	/** Returns the settings at startup, whose address dlock keeps. */
	public Settings initial() {
		return this.initial;
	}

	/**
	 * Records the address of a new client. The application's configuration is mutable.
	 */
	void clientCreated() {
		this.addressInUse = RedisAddress.of(this.initial.redis());
	}

	void setLogExecutor(Executor logExecutor) {
		this.logExecutor = logExecutor;
	}

	public SslOptions sslOptions() {
		return new CurrentSslOptions(this.connectTimeout);
	}

	@Override
	public RedisCredentialsProvider createCredentialsProvider(RedisConfiguration redis) {
		return provider(Credentials::server);
	}

	@Override
	public RedisCredentialsProvider createSentinelCredentialsProvider(RedisSentinelConfiguration redis) {
		return provider(Credentials::sentinel);
	}

	/** Lettuce continues on the common pool unless a provider is immediate. */
	private RedisCredentialsProvider provider(Function<Credentials, RedisCredentialsProvider> selector) {
		return (selector.apply(this.latest) instanceof ImmediateRedisCredentialsProvider)
				? new CurrentImmediateProvider(selector) : new CurrentProvider(selector);
	}

	/** Reads the source on a separate thread, because it is application code. */
	private Credentials refresh() {
		try {
			Read read = joinOrStartRead();
			TimeUnit.NANOSECONDS.timedJoin(read.thread(), READ_TIMEOUT.toNanos() - read.ageNanos());
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
		}
		catch (OutOfMemoryError ex) {
			// The next attempt may get a thread.
		}
		return this.latest;
	}

	private synchronized Read joinOrStartRead() {
		if (this.read == null || !this.read.thread().isAlive()) {
			this.read = new Read(StoreTimer.newThread("dlock-credentials", this::readSource), System.nanoTime());
			this.read.thread().start();
		}
		else if (this.read.ageNanos() > this.connectTimeout.toNanos()) {
			warnOfFailure(new TimeoutException("The source is blocked. See dlock-credentials in a thread dump"));
		}
		return this.read;
	}

	private void readSource() {
		try {
			update(this.source.get());
		}
		catch (RuntimeException ex) {
			warnOfFailure(ex);
		}
	}

	private void warnOfFailure(Exception failure) {
		if (isNewProblem(failure.getClass())) {
			this.logExecutor.execute(() -> logger
				.warn("Failed to read the current Redis credentials, so dlock uses the previous ones", failure));
		}
	}

	private void update(Settings settings) {
		RedisAddress address = RedisAddress.of(settings.redis());
		if (address.equals(this.addressInUse)) {
			this.lastProblem = null;
		}
		else if (isNewProblem(address)) {
			RedisAddress inUse = this.addressInUse;
			this.logExecutor.execute(() -> logger.warn(
					"The configured Redis address has changed to {}, but dlock keeps using {}, because its locks"
							+ " would move. To move them, stop all instances before you start one with the new address",
					address, inUse));
		}
		// The credentials for other servers would not work, and must not be disclosed.
		if (address.overlaps(this.addressInUse)) {
			this.latest = Credentials.of(settings, this.latest);
		}
	}

	private boolean isNewProblem(Object problem) {
		boolean isNew = !problem.equals(this.lastProblem);
		this.lastProblem = problem;
		return isNew;
	}

	/**
	 * What a source exposes at one moment.
	 *
	 * @param redis the address, the usernames and the passwords
	 * @param ssl the TLS material, or {@code null} without TLS
	 * @param providers replaces the usernames and the passwords, if present
	 */
	public record Settings(RedisConfiguration redis, @Nullable SslOptions ssl,
			@Nullable RedisCredentialsProviderFactory providers) {
	}

	private record Read(Thread thread, long startedAtNanos) {

		long ageNanos() {
			return System.nanoTime() - this.startedAtNanos;
		}

	}

	private record Login(@Nullable String username, RedisPassword password) {

		RedisCredentialsProvider toProvider() {
			if (StringUtils.hasText(this.username)) {
				return new StaticCredentialsProvider(this.username, this.password.toOptional().orElse(new char[0]));
			}
			return new StaticCredentialsProvider(null, this.password.toOptional().orElse(null));
		}

	}

	/**
	 * The credentials in use.
	 *
	 * @param origin what the providers were created from. They are reused while it is
	 * unchanged, because a provider may own a thread that renews tokens
	 */
	private record Credentials(List<?> origin, RedisCredentialsProvider server, RedisCredentialsProvider sentinel,
			SslOptions ssl) {

		static Credentials of(Settings settings, @Nullable Credentials previous) {
			RedisConfiguration redis = settings.redis();
			RedisCredentialsProviderFactory providers = settings.providers();
			Login server = new Login(RedisConfiguration.getUsernameOrElse(redis, () -> null),
					RedisConfiguration.getPasswordOrElse(redis, RedisPassword::none));
			Login sentinel = (redis instanceof RedisSentinelConfiguration sentinels)
					? new Login(sentinels.getSentinelUsername(), sentinels.getSentinelPassword()) : server;
			List<?> origin = Arrays.asList(providers, server, sentinel);
			SslOptions ssl = Objects.requireNonNullElseGet(settings.ssl(),
					() -> (previous != null) ? previous.ssl() : SslOptions.create());
			if (previous != null && previous.origin().equals(origin)) {
				return new Credentials(origin, previous.server(), previous.sentinel(), ssl);
			}
			if (providers == null) {
				return new Credentials(origin, server.toProvider(), sentinel.toProvider(), ssl);
			}
			return new Credentials(origin,
					Objects.requireNonNullElseGet(providers.createCredentialsProvider(redis), server::toProvider),
					(redis instanceof RedisSentinelConfiguration sentinels)
							? providers.createSentinelCredentialsProvider(sentinels) : sentinel.toProvider(),
					ssl);
		}

	}

	private final class CurrentSslOptions extends SslOptions {

		CurrentSslOptions(Duration handshakeTimeout) {
			super(SslOptions.builder().handshakeTimeout(handshakeTimeout));
		}

		/** The first call of a connection attempt with TLS. */
		@Override
		public SSLParameters createSSLParameters() {
			return refresh().ssl().createSSLParameters();
		}

		@Override
		public SslContextBuilder createSslContextBuilder() throws IOException, GeneralSecurityException {
			return RotatingCredentials.this.latest.ssl().createSslContextBuilder();
		}

	}

	private class CurrentProvider implements RedisCredentialsProvider {

		private final Function<Credentials, RedisCredentialsProvider> selector;

		CurrentProvider(Function<Credentials, RedisCredentialsProvider> selector) {
			this.selector = selector;
		}

		final RedisCredentialsProvider latest() {
			return this.selector.apply(RotatingCredentials.this.latest);
		}

		final RedisCredentialsProvider current() {
			boolean refreshedForTls = RotatingCredentials.this.initial.ssl() != null;
			return refreshedForTls ? latest() : this.selector.apply(refresh());
		}

		@Override
		public Mono<RedisCredentials> resolveCredentials() {
			return current().resolveCredentials();
		}

		@Override
		public boolean supportsStreaming() {
			return latest().supportsStreaming();
		}

		@Override
		public Flux<RedisCredentials> credentials() {
			return latest().credentials();
		}

	}

	private final class CurrentImmediateProvider extends CurrentProvider implements ImmediateRedisCredentialsProvider {

		CurrentImmediateProvider(Function<Credentials, RedisCredentialsProvider> selector) {
			super(selector);
		}

		/** Lettuce calls this only to describe a URI. */
		@Override
		public Mono<RedisCredentials> resolveCredentials() {
			return latest().resolveCredentials();
		}

		@Override
		public RedisCredentials resolveCredentialsNow() {
			return Objects.requireNonNull(current().resolveCredentials().toFuture().getNow(null),
					"The new credentials provider has not supplied credentials yet");
		}

	}

}
