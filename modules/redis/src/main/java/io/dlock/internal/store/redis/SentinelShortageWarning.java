package io.dlock.internal.store.redis;

import java.time.Duration;

import io.dlock.internal.store.StoreListener;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Warns if the loss of one more sentinel would stop locks whenever a replica is down.
 * Dead peers look like a partition, so only an operator can prevent that outage. This
 * class is thread-safe.
 */
final class SentinelShortageWarning {

	private static final Logger logger = LoggerFactory.getLogger(SentinelShortageWarning.class);

	/** Outlasts the restart of a pod in a rolling update. */
	private static final Duration DELAY = Duration.ofMinutes(2);

	/** A longer time between two checks is a pause of this process. */
	private static final Duration MAX_STEP = Duration.ofSeconds(2);

	private final SentinelWitnesses witnesses;

	private final StoreListener listener;

	private long checkedAt = System.nanoTime();

	private long shortageNanos;

	private volatile @Nullable String message;

	SentinelShortageWarning(SentinelWitnesses witnesses, StoreListener listener) {
		this.witnesses = witnesses;
		this.listener = listener;
	}

	/** Called after each poll, with the value of {@link System#nanoTime()}. */
	synchronized void check(long now) {
		this.shortageNanos += Math.clamp(now - this.checkedAt, 0, MAX_STEP.toNanos());
		this.checkedAt = now;
		long responding = this.witnesses.countResponding(now);
		if (!this.witnesses.mayHaveReplica() || responding > this.witnesses.required()) {
			if (this.message != null) {
				this.listener.log(() -> logger.info("Enough sentinels are responding again"));
			}
			this.shortageNanos = 0;
			this.message = null;
		}
		else if (this.shortageNanos >= DELAY.toNanos()) {
			String current = """
					Only %s of %s sentinels respond to this instance, and locks need %s whenever a replica is down, so the \
					next failure can stop all locks. Start the missing sentinels; otherwise, %s"""
				.formatted(responding, this.witnesses.total(), this.witnesses.required(),
						this.witnesses.describeRemedy());
			if (this.message == null) {
				this.listener.log(() -> logger.warn(current));
			}
			this.message = current;
		}
	}

	/** Returns the warning for as long as it applies. */
	@Nullable String message() {
		return this.message;
	}

}
