package io.dlock.internal.store.redis.client;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.FutureTask;
import java.util.function.Consumer;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.protocol.ProtocolVersion;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;
import static org.assertj.core.api.Assertions.assertThatNoException;

/**
 * Tests for {@link UnsentCommandDiscarder}, from the point of view of the server.
 */
@Tag("valkey")
class UnsentCommandDiscarderTests {

	@Test
	void connectionThatAwaitsResponseIsReset() {
		assertThatException()
			.isThrownBy(() -> closeAfter((connection) -> assertThat(connection.async().get("key").isDone()).isFalse()))
			.withRootCauseInstanceOf(SocketException.class);
	}

	@Test
	void idleConnectionIsClosedNormally() {
		assertThatNoException().isThrownBy(() -> closeAfter((connection) -> connection.sync().ping()));
	}

	@Test
	@ExtendWith(OutputCaptureExtension.class)
	void incompatibleClientIsReportedOnce(CapturedOutput output) {
		try (RedisClient client = new IncompatibleClient()) {
			UnsentCommandDiscarder discarder = new UnsentCommandDiscarder();
			discarder.attachTo(client);
			discarder.attachTo(client);
		}
		assertThat(output).containsOnlyOnce("Cannot access the channels");
	}

	private static void closeAfter(Consumer<StatefulRedisConnection<String, String>> action) throws Exception {
		try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
				RedisClient client = RedisClient.create()) {
			FutureTask<Void> session = new FutureTask<>(() -> {
				serve(server);
				return null;
			});
			new Thread(session).start();
			client.setOptions(ClientOptions.builder().protocolVersion(ProtocolVersion.RESP2).build());
			new UnsentCommandDiscarder().attachTo(client);
			RedisURI uri = RedisURI.create(server.getInetAddress().getHostAddress(), server.getLocalPort());
			try (StatefulRedisConnection<String, String> connection = client.connect(uri)) {
				action.accept(connection);
			}
			session.get();
		}
	}

	/** Responds to the handshake and to {@code PING} until the connection ends. */
	private static void serve(ServerSocket server) throws IOException {
		try (Socket socket = server.accept()) {
			BufferedReader input = new BufferedReader(
					new InputStreamReader(socket.getInputStream(), StandardCharsets.UTF_8));
			for (String line = input.readLine(); line != null; line = input.readLine()) {
				if (line.matches("PING|CLIENT")) {
					socket.getOutputStream().write("+OK\r\n".getBytes(StandardCharsets.UTF_8));
				}
			}
		}
	}

	private static final class IncompatibleClient extends RedisClient {

		@SuppressWarnings({ "HidingField", "unused" }) // Read reflectively.
		private final Object channels = new Object();

	}

}
