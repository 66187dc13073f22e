package io.dlock.stacks.scenario;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.regex.Pattern;

import org.jspecify.annotations.Nullable;

/**
 * A TCP proxy in front of a database server that can hold back a commit. It delays the
 * commit on the network, which works alike for every pool, driver and transaction
 * manager. This class is thread-safe.
 */
final class CommitDelayingProxy implements AutoCloseable {

	private static final Pattern COMMIT = Pattern.compile("\\bCOMMIT\\b", Pattern.CASE_INSENSITIVE);

	/** PostgreSQL's driver prepares the statement once, and then sends only its name. */
	private static final Pattern PREPARED_COMMIT = Pattern.compile("(S_\\d+\0)COMMIT\0");

	private final ServerSocket listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());

	private final AtomicReference<@Nullable Delay> nextDelay = new AtomicReference<>();

	CommitDelayingProxy(int serverPort) throws IOException {
		startThread(() -> {
			while (true) {
				Socket client = this.listener.accept();
				Socket server = new Socket(InetAddress.getLoopbackAddress(), serverPort);
				client.setTcpNoDelay(true);
				server.setTcpNoDelay(true);
				startThread(() -> forwardRequests(client, server));
				startThread(() -> forwardResponses(server, client));
			}
		});
	}

	int port() {
		return this.listener.getLocalPort();
	}

	/** Holds back the next commit of any connection until the delay ends. */
	void delayNextCommit(Delay delay) {
		this.nextDelay.set(delay);
	}

	private void forwardRequests(Socket client, Socket server) throws IOException {
		try (client; server) {
			byte[] buffer = new byte[65_536];
			Set<String> preparedCommits = new HashSet<>();
			for (int length; (length = client.getInputStream().read(buffer)) > 0;) {
				String request = new String(buffer, 0, length, StandardCharsets.ISO_8859_1);
				PREPARED_COMMIT.matcher(request).results().forEach((match) -> preparedCommits.add(match.group(1)));
				if (COMMIT.matcher(request).find() || preparedCommits.stream().anyMatch(request::contains)) {
					awaitDelay();
				}
				server.getOutputStream().write(buffer, 0, length);
			}
		}
	}

	private void awaitDelay() {
		Delay delay = this.nextDelay.getAndSet(null);
		if (delay != null) {
			delay.started().complete(null);
			delay.ended().join();
		}
	}

	private static void forwardResponses(Socket server, Socket client) throws IOException {
		try (server; client) {
			server.getInputStream().transferTo(client.getOutputStream());
		}
	}

	private static void startThread(SocketLoop loop) {
		Thread.ofPlatform().daemon().start(() -> {
			try {
				loop.run();
			}
			catch (IOException _) {
				// One side has closed its socket.
			}
		});
	}

	@Override
	public void close() throws IOException {
		this.listener.close();
	}

	/** The proxy completes {@code started}, and waits for {@code ended}. */
	record Delay(CompletableFuture<Void> started, CompletableFuture<Void> ended) {

		Delay() {
			this(new CompletableFuture<>(), new CompletableFuture<>());
		}

	}

	private interface SocketLoop {

		void run() throws IOException;

	}

}
