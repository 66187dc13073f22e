package io.dlock.sample.demo;

import java.io.IOException;
import java.io.OutputStream;
import java.util.List;

import io.dlock.sample.SampleApplication;

import org.springframework.util.StringUtils;

/**
 * Main class of a demo instance. The launcher holds the other end of the standard input,
 * so the instance notices when the launcher exits, even if it was killed.
 */
final class DemoInstance {

	private DemoInstance() {
	}

	public static void main(String[] args) {
		Thread watchdog = new Thread(DemoInstance::haltWhenLauncherExits, "launcher-watchdog");
		watchdog.setDaemon(true);
		watchdog.start();
		// Ctrl-C also reaches the Redis servers, whose exit would be logged as an outage.
		Runtime.getRuntime().addShutdownHook(new Thread(System.out::close, "console-shutdown"));
		SampleApplication.main(args);
	}

	private static void haltWhenLauncherExits() {
		try {
			System.in.transferTo(OutputStream.nullOutputStream());
		}
		catch (IOException ex) {
			// A broken pipe also means that the launcher has exited.
		}
		// A killed launcher cannot stop the Redis servers that it started.
		for (String property : List.of(DemoStore.SENTINEL_PORTS, DemoStore.SERVER_PORTS)) {
			for (String port : StringUtils.commaDelimitedListToStringArray(System.getProperty(property))) {
				new RedisNode(Integer.parseInt(port)).send("SHUTDOWN NOSAVE");
			}
		}
		Runtime.getRuntime().halt(0);
	}

}
