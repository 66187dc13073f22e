package io.dlock.internal.sql;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;

/**
 * Computes the primary key of a lock in the lock and fence tables. It is a hash, because
 * databases limit the length of index keys and some compare them case-insensitively.
 */
public final class RowId {

	private RowId() {
	}

	/**
	 * Returns the row ID of a lock.
	 * @param key the key of the lock
	 * @return the SHA-256 hash of the key in hexadecimal notation
	 */
	public static String of(String key) {
		try {
			return HexFormat.of()
				.formatHex(MessageDigest.getInstance("SHA-256").digest(key.getBytes(StandardCharsets.UTF_8)));
		}
		catch (NoSuchAlgorithmException ex) {
			throw new IllegalStateException("SHA-256 is not available", ex);
		}
	}

}
