package io.dlock.testing;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;

/**
 * A TCP proxy that simulates network faults and latency between clients and a server.
 */
public final class TcpProxy implements AutoCloseable {

	private static final Pattern SUBSCRIBED = Pattern.compile("\nsubscribe\r\n\\$\\d+\r\ndlock:");

	private final ServerSocket serverSocket;

	/** The port of the server. */
	private volatile int server;

	private volatile Direction commands = new Direction();

	private volatile Direction replies = new Direction();

	private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();

	private final AtomicInteger acceptedConnections = new AtomicInteger();

	/** The server side of each connection on which dlock has subscribed. */
	private final Set<Socket> subscriptions = ConcurrentHashMap.newKeySet();

	private final Set<Socket> brokenSubscriptions = ConcurrentHashMap.newKeySet();

	private volatile SubscriptionFault subscriptionFault;

	private volatile boolean rejecting;

	/** Creates a proxy that accepts connections on the given socket. */
	public TcpProxy(RedisServer server, ServerSocket serverSocket) {
		this(server.port(), serverSocket);
	}

	private TcpProxy(int server, ServerSocket serverSocket) {
		this.server = server;
		this.serverSocket = serverSocket;
		start("accept", this::accept);
	}

	public static TcpProxy to(RedisServer server) {
		return to(server.port());
	}

	public static TcpProxy to(int port) {
		try {
			return new TcpProxy(port, new ServerSocket(0, 50, InetAddress.getLoopbackAddress()));
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
	}

	/** Routes new connections to another server, without affecting existing ones. */
	public void routeTo(RedisServer server) {
		this.server = server.port();
	}

	public int acceptedConnections() {
		return this.acceptedConnections.get();
	}

	public int port() {
		return this.serverSocket.getLocalPort();
	}

	/**
	 * Returns the client-to-server direction of all connections since the last
	 * {@link #stall}.
	 */
	public Direction commands() {
		return this.commands;
	}

	/**
	 * Returns the server-to-client direction of all connections since the last
	 * {@link #stall}.
	 */
	public Direction replies() {
		return this.replies;
	}

	/** Suspends all traffic. Connections stay open, and new ones are accepted. */
	public void pause() {
		this.commands.hold();
		this.replies.hold();
	}

	/** Resumes normal operation, and delivers the traffic that was held back. */
	public void resume() {
		this.rejecting = false;
		this.commands.resume();
		this.replies.resume();
	}

	/** Makes existing connections half-open: they transfer nothing and never close. */
	public void stall() {
		pause();
		this.commands = new Direction();
		this.replies = new Direction();
	}

	/** Closes all connections and discards the data in transit. New connections work. */
	public void cut() {
		stall();
		this.sockets.forEach(TcpProxy::closeQuietly);
		this.sockets.clear();
	}

	/** Closes all connections, and immediately closes new ones until {@link #resume}. */
	public void rejectConnections() {
		this.rejecting = true;
		cut();
	}

	/**
	 * Breaks dlock's subscriptions without telling the client. New ones break as soon as
	 * the server has confirmed them.
	 */
	public void breakSubscriptions(SubscriptionFault fault) {
		this.subscriptionFault = fault;
		this.subscriptions.forEach(this::applySubscriptionFault);
	}

	/** Lets new subscriptions work. Those that are broken stay broken. */
	public void repairNewSubscriptions() {
		this.subscriptionFault = null;
	}

	private void applySubscriptionFault(Socket server) {
		SubscriptionFault fault = this.subscriptionFault;
		if (fault != null && this.brokenSubscriptions.add(server) && fault == SubscriptionFault.FORGOTTEN) {
			closeQuietly(server);
		}
	}

	@Override
	public void close() {
		closeQuietly(this.serverSocket);
		cut();
	}

	private void accept() {
		try {
			while (true) {
				Socket client = this.serverSocket.accept();
				this.acceptedConnections.incrementAndGet();
				if (this.rejecting) {
					closeQuietly(client);
				}
				else {
					connect(client);
				}
			}
		}
		catch (IOException ex) {
			// The proxy was closed.
		}
	}

	private void connect(Socket client) {
		try {
			Socket server = new Socket(InetAddress.getLoopbackAddress(), this.server);
			client.setTcpNoDelay(true);
			server.setTcpNoDelay(true);
			this.sockets.add(client);
			this.sockets.add(server);
			Direction upstream = this.commands;
			Direction downstream = this.replies;
			start("commands", () -> pump(client, server, upstream));
			start("replies", () -> pump(server, client, downstream));
		}
		catch (IOException ex) {
			closeQuietly(client);
		}
	}

	private void pump(Socket from, Socket to, Direction direction) {
		byte[] buffer = new byte[16_384];
		// Another thread waits for the delay, so that the next bytes are read on arrival.
		ExecutorService delayed = null;
		try {
			InputStream in = from.getInputStream();
			for (int length = in.read(buffer); length >= 0; length = in.read(buffer)) {
				long delayNanos = direction.delayNanos;
				long dueAt = System.nanoTime() + delayNanos;
				byte[] bytes = Arrays.copyOf(buffer, length);
				if (delayed == null && delayNanos == 0) {
					forward(bytes, from, to, direction);
					continue;
				}
				if (delayed == null) {
					delayed = Executors.newSingleThreadExecutor((work) -> newThread("delay", work));
				}
				delayed.execute(() -> {
					parkUntil(dueAt);
					forward(bytes, from, to, direction);
				});
			}
		}
		catch (IOException ex) {
			// The connection was cut, or closed by one of its ends.
		}
		if (delayed == null) {
			disconnect(from, to);
		}
		else {
			delayed.execute(() -> disconnect(from, to));
			delayed.shutdown();
		}
	}

	private static void parkUntil(long nanoTime) {
		for (long left = nanoTime - System.nanoTime(); left > 0; left = nanoTime - System.nanoTime()) {
			LockSupport.parkNanos(left);
		}
	}

	private void forward(byte[] bytes, Socket from, Socket to, Direction direction) {
		try {
			if (direction.awaitForwarding(from) && !this.brokenSubscriptions.contains(from)) {
				to.getOutputStream().write(bytes);
				if (SUBSCRIBED.matcher(new String(bytes, StandardCharsets.ISO_8859_1)).find()) {
					this.subscriptions.add(from);
					applySubscriptionFault(from);
				}
			}
		}
		catch (IOException | InterruptedException ex) {
			disconnect(from, to);
		}
	}

	private void disconnect(Socket from, Socket to) {
		if (this.brokenSubscriptions.contains(from)) {
			return;
		}
		for (Socket each : new Socket[] { from, to }) {
			closeQuietly(each);
			this.sockets.remove(each);
		}
	}

	private static void start(String name, Runnable work) {
		newThread(name, work).start();
	}

	private static Thread newThread(String name, Runnable work) {
		Thread thread = new Thread(work, "proxy-" + name);
		thread.setDaemon(true);
		return thread;
	}

	private static void closeQuietly(AutoCloseable closeable) {
		try {
			closeable.close();
		}
		catch (Exception ex) {
			// Nothing more can be done.
		}
	}

	/** The ways in which a subscription can break unnoticed. */
	public enum SubscriptionFault {

		/** The server sees the connection close. */
		FORGOTTEN,

		/** The server still counts the subscriber, but its messages are discarded. */
		MUTED

	}

	/** Controls the traffic in one direction of all connections. */
	public static final class Direction {

		private volatile long delayNanos;

		/** This and the following field are guarded by {@code this}. */
		private boolean holding;

		private boolean dropping;

		/** Holds back all bytes until {@link TcpProxy#resume} or a closed connection. */
		public synchronized void hold() {
			this.holding = true;
		}

		/**
		 * Discards all bytes. The proxy must be {@link TcpProxy#cut() cut} afterwards.
		 */
		public synchronized void drop() {
			this.dropping = true;
		}

		/** Delays all bytes by this time from their arrival, as a long cable would. */
		public void delay(Duration delay) {
			this.delayNanos = delay.toNanos();
		}

		private synchronized void resume() {
			if (this.dropping) {
				throw new IllegalStateException("Bytes were dropped. Call cut() before resume()");
			}
			this.holding = false;
			this.delayNanos = 0;
			notifyAll();
		}

		/**
		 * Blocks while traffic is held back, and returns whether to forward the data.
		 */
		private synchronized boolean awaitForwarding(Socket from) throws InterruptedException {
			while (this.holding && !from.isClosed()) {
				wait(TimeUnit.SECONDS.toMillis(1));
			}
			return !this.dropping && !from.isClosed();
		}

	}

}
