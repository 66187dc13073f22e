package io.dlock.internal.store.redis;

import java.nio.charset.StandardCharsets;

import io.lettuce.core.codec.StringCodec;
import io.netty.buffer.ByteBufUtil;
import org.jspecify.annotations.Nullable;

/**
 * Encodes like {@link StringCodec#UTF8}, but reports the exact length in advance. Lettuce
 * otherwise copies each key and argument of a script through a temporary buffer. This
 * raises the rate of uncontended locks by about 5%.
 */
final class ExactUtf8Codec extends StringCodec {

	static final StringCodec INSTANCE = new ExactUtf8Codec();

	private ExactUtf8Codec() {
		super(StandardCharsets.UTF_8);
	}

	@Override
	public int estimateSize(@Nullable Object keyOrValue) {
		return (keyOrValue instanceof String text) ? ByteBufUtil.utf8Bytes(text) : 0;
	}

	@Override
	public boolean isEstimateExact() {
		return true;
	}

}
