package io.dlock.sample.demo;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;

/**
 * Finds and probes TCP ports.
 */
final class Ports {

	private Ports() {
	}

	/** Returns the lowest free ports, starting at the given one. */
	static List<Integer> findFree(int from, int count) {
		return IntStream.iterate(from, (port) -> port + 1).filter(Ports::isFree).limit(count).boxed().toList();
	}

	/** Returns distinct free ports chosen by the operating system. */
	static List<Integer> findEphemeral(int count) throws IOException {
		Set<Integer> ports = new TreeSet<>();
		while (ports.size() < count) {
			try (ServerSocket socket = new ServerSocket(0, 0, InetAddress.getLoopbackAddress())) {
				ports.add(socket.getLocalPort());
			}
		}
		return List.copyOf(ports);
	}

	private static boolean isFree(int port) {
		try (ServerSocket socket = new ServerSocket(port)) {
			return true;
		}
		catch (IOException ex) {
			return false;
		}
	}

	/** Waits until an instance accepts connections, however slowly it starts. */
	static void awaitOpen(int port, Process instance) throws InterruptedException {
		while (!isOpen(InetAddress.getLoopbackAddress().getHostAddress(), port)) {
			if (!instance.isAlive() && instance.exitValue() != Faults.KILLED) {
				throw new IllegalStateException(
						"The instance on port %s failed to start. See its log above".formatted(port));
			}
			Thread.sleep(50);
		}
	}

	static boolean isOpen(String host, int port) {
		try (Socket socket = new Socket()) {
			socket.connect(new InetSocketAddress(host, port), 1000);
			return true;
		}
		catch (IOException ex) {
			return false;
		}
	}

}
