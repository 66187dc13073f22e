package io.dlock.internal.transaction.comparison;

/**
 * Makes the threads of a program contend. A thread requests a lock only when the other
 * one has also reached a request, or has ended.
 */
final class Rendezvous {

	/** The threads that are neither requesting a lock nor done. */
	private int running;

	private long meetings;

	Rendezvous(int threads) {
		this.running = threads;
	}

	synchronized void beforeRequest() throws InterruptedException {
		long meeting = this.meetings;
		leave();
		while (this.meetings == meeting) {
			wait();
		}
	}

	synchronized void afterRequest() {
		this.running++;
	}

	synchronized void leave() {
		if (--this.running == 0) {
			this.meetings++;
			notifyAll();
		}
	}

}
