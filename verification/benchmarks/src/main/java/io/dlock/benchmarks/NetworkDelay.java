package io.dlock.benchmarks;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;

import io.dlock.testing.TcpProxy;

/**
 * Adds a delay to each round trip to a local server, half of it in each direction.
 * <p>
 * The proxy itself takes time to forward data, and its timers fire late. The delay is
 * therefore calibrated against an echo server, so that it includes this overhead.
 */
final class NetworkDelay implements AutoCloseable {

	private static final int CALIBRATION_ROUNDS = 4;

	private static final int SAMPLES = 250;

	private final TcpProxy proxy;

	private final Duration oneWay;

	NetworkDelay(int serverPort, int roundTripMicros) throws IOException {
		this(serverPort, calibrate(Duration.of(roundTripMicros, ChronoUnit.MICROS)));
	}

	private NetworkDelay(int serverPort, Duration oneWay) {
		this.oneWay = oneWay;
		this.proxy = TcpProxy.to(serverPort);
		setEnabled(true);
	}

	/** Adds the same delay to another server, without calibrating it again. */
	NetworkDelay copyFor(int serverPort) {
		return new NetworkDelay(serverPort, this.oneWay);
	}

	/** Returns the port to which clients connect instead of the server's. */
	int port() {
		return this.proxy.port();
	}

	/** Returns the number of requests so far. Pipelined requests may count as one. */
	long requests() {
		return this.proxy.commands().reads();
	}

	void setEnabled(boolean enabled) {
		setDelay(this.proxy, enabled ? this.oneWay : Duration.ZERO);
	}

	@Override
	public void close() {
		this.proxy.close();
	}

	/** Returns the delay per direction with which the proxy adds the given time. */
	private static Duration calibrate(Duration roundTrip) throws IOException {
		Duration oneWay = roundTrip.dividedBy(2);
		Duration measured = roundTrip;
		try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
				TcpProxy echoProxy = TcpProxy.to(server.getLocalPort());
				Socket direct = connectToEcho(server.getLocalPort(), server);
				Socket delayed = connectToEcho(echoProxy.port(), server)) {
			for (int round = 0; round < CALIBRATION_ROUNDS; round++) {
				oneWay = oneWay.plus(roundTrip.minus(measured).dividedBy(2));
				if (oneWay.isNegative()) {
					// A burst of load has disturbed the last round.
					oneWay = roundTrip.dividedBy(2);
				}
				setDelay(echoProxy, oneWay);
				measured = medianRoundTrip(delayed).minus(medianRoundTrip(direct));
			}
		}
		System.out.printf("Network delay per round trip: %d microseconds requested, %d measured%n",
				roundTrip.toNanos() / 1000, measured.toNanos() / 1000);
		return oneWay;
	}

	private static void setDelay(TcpProxy proxy, Duration oneWay) {
		proxy.commands().delay(oneWay);
		proxy.replies().delay(oneWay);
	}

	private static Socket connectToEcho(int port, ServerSocket server) throws IOException {
		Socket client = new Socket(InetAddress.getLoopbackAddress(), port);
		Socket accepted = server.accept();
		new Thread(() -> {
			try (accepted) {
				accepted.getInputStream().transferTo(accepted.getOutputStream());
			}
			catch (IOException ex) {
				throw new UncheckedIOException(ex);
			}
		}, "echo").start();
		return client;
	}

	private static Duration medianRoundTrip(Socket echo) throws IOException {
		long[] nanos = new long[SAMPLES];
		for (int i = 0; i < SAMPLES; i++) {
			long start = System.nanoTime();
			echo.getOutputStream().write(0);
			if (echo.getInputStream().read() < 0) {
				throw new IOException("The echo server closed the connection");
			}
			nanos[i] = System.nanoTime() - start;
		}
		Arrays.sort(nanos);
		return Duration.ofNanos(nanos[SAMPLES / 2]);
	}

}
