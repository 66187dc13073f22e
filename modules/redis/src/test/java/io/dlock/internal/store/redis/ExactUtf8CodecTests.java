package io.dlock.internal.store.redis;

import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.protocol.CommandArgs;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link ExactUtf8Codec}. A wrong length would corrupt the connection.
 */
class ExactUtf8CodecTests {

	@ParameterizedTest(name = "{index}")
	@ValueSource(strings = { "", "orders:42", "é", "注文", "🔒", "\ud83d", "\udd12", "\ud83d注", "\ud83d🔒" })
	void encodesLikeStandardCodec(String text) {
		assertThat(encode(ExactUtf8Codec.INSTANCE, text)).isEqualTo(encode(StringCodec.UTF8, text));
	}

	@Test
	void encodesEveryCombinationOfBoundaryCharactersLikeStandardCodec() {
		char[] boundaries = { 0, 0x7f, 0x80, 0x7ff, 0x800, 0xd7ff, 0xd800, 0xdbff, 0xdc00, 0xdfff, 0xe000, 0xffff };
		for (char first : boundaries) {
			for (char second : boundaries) {
				for (char third : boundaries) {
					encodesLikeStandardCodec(new String(new char[] { first, second, third }));
				}
			}
		}
	}

	private static ByteBuf encode(StringCodec codec, String text) {
		ByteBuf buffer = Unpooled.buffer();
		new CommandArgs<>(codec).addKey(text).addValue(text).encode(buffer);
		return buffer;
	}

}
