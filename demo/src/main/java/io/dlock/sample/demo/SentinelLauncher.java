package io.dlock.sample.demo;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Starts a master, two replicas and three sentinels as local processes, with the settings
 * that {@code docs/operations/redis.md} and {@code sentinel.md} recommend. They stop when
 * the JVM exits.
 */
final class SentinelLauncher {

	static final String SERVER_SETTINGS = """
			appendonly yes
			maxmemory-policy noeviction
			repl-diskless-sync-delay 0
			""";

	private static final int MIN_MAJOR_VERSION = 6;

	private final ProcessSupervisor supervisor = new ProcessSupervisor();

	private final String executable;

	private final SentinelGroup group;

	private final RedisNode firstMaster;

	SentinelLauncher(String executable) throws IOException {
		List<RedisNode> nodes = Ports.findEphemeral(6).stream().map(RedisNode::new).toList();
		this.executable = executable;
		this.group = new SentinelGroup(nodes.subList(0, 3), nodes.subList(3, 6));
		this.firstMaster = nodes.get(0);
	}

	static String sentinelSettings(int masterPort) {
		return """
				sentinel monitor mymaster 127.0.0.1 %s 2
				sentinel down-after-milliseconds mymaster 2000
				sentinel failover-timeout mymaster 3000
				sentinel parallel-syncs mymaster 1
				""".formatted(masterPort);
	}

	SentinelGroup start() throws UnavailableException, IOException, InterruptedException {
		try {
			Process master = startNode(this.firstMaster, SERVER_SETTINGS);
			assertSupportedVersion();
			for (RedisNode replica : this.group.servers().subList(1, 3)) {
				startNode(replica, SERVER_SETTINGS);
			}
			// A sentinel that started earlier would find the replicas 10 seconds later.
			this.firstMaster.await(master, SentinelLauncher::hasTwoOnlineReplicas);
			for (RedisNode sentinel : this.group.sentinels()) {
				startNode(sentinel, sentinelSettings(this.firstMaster.port()));
			}
			return this.group;
		}
		catch (UnavailableException ex) {
			this.supervisor.close();
			throw ex;
		}
	}

	private static boolean hasTwoOnlineReplicas(RedisNode master) {
		return master.info().values().stream().filter((value) -> value.contains("state=online")).count() == 2;
	}

	private void assertSupportedVersion() throws UnavailableException {
		String version = this.firstMaster.info().get("redis_version");
		if (version != null && Integer.parseInt(version.substring(0, version.indexOf('.'))) < MIN_MAJOR_VERSION) {
			throw new UnavailableException(
					"version %s is installed, but %s.0 or later is required".formatted(version, MIN_MAJOR_VERSION));
		}
	}

	private Process startNode(RedisNode node, String settings)
			throws UnavailableException, IOException, InterruptedException {
		Path directory = this.supervisor.createDirectory();
		Files.writeString(directory.resolve("redis.conf"),
				"bind " + RedisNode.HOST + "\nport " + node.port() + "\n" + settings);
		try {
			Process process = this.supervisor.start(() -> command(node, directory));
			node.await(process, RedisNode::isResponding);
			return process;
		}
		catch (IOException ex) {
			throw new UnavailableException("not found on the PATH");
		}
	}

	private ProcessBuilder command(RedisNode node, Path directory) {
		List<String> command = new ArrayList<>(List.of(this.executable, "redis.conf"));
		if (this.group.sentinels().contains(node)) {
			command.add("--sentinel");
		}
		else {
			// A killed master returns as a replica of the server that replaced it.
			RedisNode master = this.group.findMaster().orElse(this.firstMaster);
			if (!node.equals(master)) {
				command.addAll(List.of("--replicaof", RedisNode.HOST, Integer.toString(master.port())));
			}
		}
		ProcessBuilder builder = new ProcessBuilder(command);
		// Recent versions exit if the environment names a locale that is not installed.
		builder.environment().put("LC_ALL", "C");
		return builder.directory(directory.toFile())
			.redirectErrorStream(true)
			.redirectOutput(ProcessBuilder.Redirect.appendTo(directory.resolve("redis.log").toFile()));
	}

}
