package io.dlock.internal.core;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;

/**
 * Determines the version of dlock. The build writes it to a resource because the jar's
 * manifest is not available when the classes are loaded from a directory.
 */
final class DlockVersion {

	private static final String UNKNOWN = "(unknown version)";

	private DlockVersion() {
	}

	static String get() {
		try (InputStream resource = DlockVersion.class.getResourceAsStream("version.txt")) {
			return (resource != null) ? new String(resource.readAllBytes(), StandardCharsets.UTF_8).strip() : UNKNOWN;
		}
		catch (IOException ex) {
			return UNKNOWN;
		}
	}

}
