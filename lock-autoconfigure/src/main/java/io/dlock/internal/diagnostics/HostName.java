package io.dlock.internal.diagnostics;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

import io.dlock.internal.store.Blocking;
import io.dlock.internal.store.StoreTimer;

import org.springframework.util.StringUtils;
import org.springframework.util.concurrent.FutureUtils;
import org.springframework.util.function.SingletonSupplier;

/**
 * Finds the name of this machine or pod for the default instance ID.
 * <p>
 * {@link InetAddress#getLocalHost()} is the last resort, because it also resolves the
 * name, which takes several seconds if the name server does not respond. A timeout alone
 * would not be enough: under a CPU limit, even a successful lookup can exceed it.
 */
public final class HostName {

	/** Some shells export the first variable, and Windows sets the second. */
	private static final List<String> VARIABLES = List.of("HOSTNAME", "COMPUTERNAME");

	private static final Path LINUX_FILE = Path.of("/proc/sys/kernel/hostname");

	private static final Duration LOOKUP_TIMEOUT = Duration.ofSeconds(1);

	/** The name is only a label, so instances can safely share this value. */
	private static final String FALLBACK = "localhost";

	private static final Supplier<String> name = SingletonSupplier
		.of(() -> find(System.getenv(), LINUX_FILE, () -> InetAddress.getLocalHost().getHostName()));

	private HostName() {
	}

	/** Returns the name. Only the first call in a JVM can block, for up to a second. */
	public static String get() {
		return name.get();
	}

	static String find(Map<String, String> environment, Path file, Callable<String> lookup) {
		// Some deployments set HOSTNAME to a URL that all instances share.
		String kernelName = read(file);
		if (!kernelName.isEmpty()) {
			return kernelName;
		}
		for (String variable : VARIABLES) {
			String value = environment.getOrDefault(variable, "");
			if (StringUtils.hasText(value)) {
				return value.strip();
			}
		}
		return callWithTimeout(lookup);
	}

	private static String read(Path file) {
		try {
			return Files.readString(file).strip();
		}
		catch (IOException ex) {
			return ""; // Not on Linux.
		}
	}

	/** A lookup cannot be interrupted, so a slow one continues in the background. */
	private static String callWithTimeout(Callable<String> lookup) {
		CompletableFuture<String> result = FutureUtils.callAsync(lookup,
				(task) -> StoreTimer.newThread("dlock-host-name", task).start());
		return Objects.requireNonNullElse(Blocking.tryGet(result, LOOKUP_TIMEOUT), FALLBACK);
	}

}
