package io.dlock.internal.diagnostics;

import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.Environment;

/**
 * Reads {@code dlock.enabled}, which is needed even if none of dlock's beans exist.
 */
public final class EnabledProperty {

	private EnabledProperty() {
	}

	public static boolean isEnabled(Environment environment) {
		return !Boolean.FALSE.equals(Binder.get(environment).bind("dlock.enabled", Boolean.class).orElse(null));
	}

}
