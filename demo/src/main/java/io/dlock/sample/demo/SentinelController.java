package io.dlock.sample.demo;

import java.util.List;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.CrossOrigin;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.server.ResponseStatusException;

/**
 * Provides the state and the actions of the demo page's Redis servers. It exists only if
 * the launcher has started the sentinels, so it cannot affect any other Redis.
 */
@RestController
@CrossOrigin
@ConditionalOnProperty(DemoStore.SENTINEL_PORTS)
class SentinelController {

	private final SentinelGroup group;

	SentinelController(@Value("${" + DemoStore.SERVER_PORTS + "}") List<Integer> servers,
			@Value("${" + DemoStore.SENTINEL_PORTS + "}") List<Integer> sentinels) {
		this.group = new SentinelGroup(servers.stream().map(RedisNode::new).toList(),
				sentinels.stream().map(RedisNode::new).toList());
	}

	@GetMapping("/demo/redis")
	SentinelGroup.Status status() {
		return this.group.status();
	}

	@PostMapping("/demo/redis/failover")
	void failOver() {
		assertReady();
		String response = this.group.sentinels().get(0).send("SENTINEL FAILOVER " + SentinelGroup.MASTER_NAME);
		if (!response.equals("+OK")) {
			throw conflict("Sentinel rejected the failover: " + response);
		}
	}

	/** Kills the process, because {@code SHUTDOWN} would let the replicas catch up. */
	@PostMapping("/demo/redis/kill")
	void killMaster() {
		assertReady();
		String pid = this.group.findMaster().map((master) -> master.info().get("process_id")).orElse("");
		ProcessHandle launcher = ProcessHandle.current().parent().orElseThrow();
		launcher.descendants()
			.filter((process) -> Long.toString(process.pid()).equals(pid))
			.findFirst()
			.orElseThrow(() -> conflict("The master is not running"))
			.destroyForcibly();
	}

	private void assertReady() {
		if (!this.group.status().ready()) {
			throw conflict("The previous failover has not finished");
		}
	}

	private static ResponseStatusException conflict(String reason) {
		return new ResponseStatusException(HttpStatus.CONFLICT, reason);
	}

}
