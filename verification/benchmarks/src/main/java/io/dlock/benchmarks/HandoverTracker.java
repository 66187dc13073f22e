package io.dlock.benchmarks;

import java.io.IOException;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileChannel.MapMode;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.concurrent.Future;

/**
 * Detects handovers of a lock between two processes. A memory-mapped file contains the
 * process ID of the last holder.
 */
final class HandoverTracker {

	private final long pid = ProcessHandle.current().pid();

	private final MappedByteBuffer lastHolder;

	HandoverTracker(Path file) throws IOException {
		try (FileChannel channel = FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
			this.lastHolder = channel.map(MapMode.READ_WRITE, 0, Long.BYTES);
		}
	}

	boolean hasStarted() {
		return this.lastHolder.getLong(0) != 0;
	}

	/**
	 * Acquires and releases the lock.
	 * @return whether the other process was the previous holder
	 */
	boolean acquireAndRelease(LockClient locks) throws Exception {
		locks.lock("orders");
		boolean handedOver = this.lastHolder.getLong(0) != this.pid;
		this.lastHolder.putLong(0, this.pid);
		locks.unlock("orders");
		return handedOver;
	}

	/**
	 * Runs the competing process until the benchmark process exits.
	 */
	public static void main(String[] args) throws Exception {
		Future<?> parentExit = ProcessHandle.current().parent().orElseThrow().onExit();
		try (LockClient locks = Library.valueOf(args[0]).connect(Integer.parseInt(args[1]))) {
			HandoverTracker tracker = new HandoverTracker(Path.of(args[2]));
			while (!parentExit.isDone()) {
				tracker.acquireAndRelease(locks);
			}
		}
	}

}
