package io.dlock.benchmarks;

import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.util.Arrays;

/**
 * Reads the CPU time of this JVM's live threads. It excludes the proxy that adds the
 * network delay, the JIT compiler and the garbage collector.
 */
final class ClientCpu {

	private ClientCpu() {
	}

	static double seconds() {
		ThreadMXBean bean = ManagementFactory.getThreadMXBean();
		return Arrays.stream(bean.getThreadInfo(bean.getAllThreadIds()))
			.filter((thread) -> thread != null && !thread.getThreadName().startsWith("proxy-"))
			.mapToLong((thread) -> bean.getThreadCpuTime(thread.getThreadId()))
			.sum() / 1e9;
	}

}
