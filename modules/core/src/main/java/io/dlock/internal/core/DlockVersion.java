package io.dlock.internal.core;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;

import org.jspecify.annotations.Nullable;

/**
 * Determines the version of dlock. The build writes it to a resource because the jar's
 * manifest is not available when the classes are loaded from a directory.
 */
final class DlockVersion {

	private DlockVersion() {
	}

	static String get() {
		String version = readResource();
		if (version == null) {
			// A native image does not include the resource.
			version = DlockVersion.class.getPackage().getImplementationVersion();
		}
		return (version != null) ? version : "(unknown version)";
	}

	private static @Nullable String readResource() {
		try (InputStream resource = DlockVersion.class.getResourceAsStream("version.txt")) {
			return (resource != null) ? new String(resource.readAllBytes(), StandardCharsets.UTF_8).strip() : null;
		}
		catch (IOException ex) {
			return null;
		}
	}

}
