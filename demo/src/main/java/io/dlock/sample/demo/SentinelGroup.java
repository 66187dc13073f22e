package io.dlock.sample.demo;

import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The servers and sentinels of the demo. All state is queried from the nodes, so the
 * launcher and the instances see the same.
 *
 * @param servers the master and its replicas, in an order that never changes
 * @param sentinels the sentinels that monitor them
 */
record SentinelGroup(List<RedisNode> servers, List<RedisNode> sentinels) {

	static final String MASTER_NAME = "mymaster";

	/** Returns the server that most sentinels name as the master, even if it is down. */
	Optional<RedisNode> findMaster() {
		return findMaster(querySentinels());
	}

	private Optional<RedisNode> findMaster(List<String> reports) {
		return this.servers.stream()
			.filter((server) -> count(reports, "address=" + server.address() + ",") > this.sentinels.size() / 2)
			.findFirst();
	}

	Status status() {
		List<String> reports = querySentinels();
		Optional<RedisNode> master = findMaster(reports);
		List<Server> states = this.servers.stream()
			.map((server) -> new Server(server.port(), role(server, master)))
			.toList();
		boolean replicating = states.stream()
			.allMatch((server) -> server.role() == Role.MASTER || server.role() == Role.REPLICA);
		boolean monitored = master.isPresent() && count(reports, healthyReport(master.get())) == this.sentinels.size();
		return new Status(states, replicating && monitored);
	}

	private List<String> querySentinels() {
		return this.sentinels.stream().map((sentinel) -> sentinel.send("INFO sentinel")).toList();
	}

	private String healthyReport(RedisNode master) {
		return "status=ok,address=%s,slaves=%s,sentinels=%s".formatted(master.address(), this.servers.size() - 1,
				this.sentinels.size());
	}

	private static long count(List<String> reports, String text) {
		return reports.stream().filter((report) -> report.contains(text)).count();
	}

	private static Role role(RedisNode server, Optional<RedisNode> master) {
		Map<String, String> info = server.info();
		if (info.isEmpty()) {
			return Role.DOWN;
		}
		if ("master".equals(info.get("role"))) {
			return master.equals(Optional.of(server)) ? Role.MASTER : Role.SWITCHING;
		}
		boolean followsMaster = master.isPresent()
				&& Integer.toString(master.get().port()).equals(info.get("master_port"));
		return (followsMaster && "up".equals(info.get("master_link_status"))) ? Role.REPLICA : Role.CONNECTING;
	}

	/**
	 * The state of the group.
	 *
	 * @param servers the state of each server
	 * @param ready whether the group is complete, and can therefore survive a failover
	 */
	record Status(List<Server> servers, boolean ready) {
	}

	record Server(int port, Role role) {
	}

	enum Role {

		/** The master that most sentinels name. */
		MASTER,

		/** A replica that is connected to that master. */
		REPLICA,

		/** A replica that is not connected to that master. */
		CONNECTING,

		/** A server that has just been promoted, or has yet to be demoted. */
		SWITCHING,

		/** A server that does not respond. */
		DOWN

	}

}
