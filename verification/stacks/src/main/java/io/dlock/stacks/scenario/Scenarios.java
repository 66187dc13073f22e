package io.dlock.stacks.scenario;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

import io.dlock.stacks.application.Shop;
import io.dlock.stacks.application.Transfer;
import io.dlock.stacks.scenario.CommitDelayingProxy.Delay;

/**
 * The steps of each {@link Scenario}. Threads wait for each other's steps, so that the
 * speed of the machine does not affect an outcome.
 */
final class Scenarios {

	private static final int THREADS = 3;

	private final Deployment deployment;

	private final Shop shop;

	private final AccountTable table;

	private final CommitDelayingProxy proxy;

	private final Ledger ledger;

	Scenarios(Deployment deployment, AccountTable table, CommitDelayingProxy proxy, Ledger ledger) {
		this.deployment = deployment;
		this.shop = deployment.instance(0);
		this.table = table;
		this.proxy = proxy;
		this.ledger = ledger;
	}

	Outcome run(Scenario scenario) throws Exception {
		switch (scenario) {
			case ONE_THREAD -> oneThread();
			case CONTENTION -> contention();
			case LATE_LOCK -> readFirst(this.shop::readInTransaction, 0, Scenarios::doNothing);
			case LATE_LOCK_AFTER_WRITE -> writeFirst();
			case LATE_LOCK_WITH_STALE_READ -> readFirst(this.shop::readInTransaction, 0, this::creditConcurrently);
			case LATE_LOCK_WITH_STALE_SNAPSHOT -> readFirst(this.shop::readInTransaction, 9, this::creditConcurrently);
			case EARLY_READ -> readFirst(this.shop::readBeforeTransaction, 0, Scenarios::doNothing);
			case EARLY_READ_WITH_STALE_READ -> readFirst(this.shop::readBeforeTransaction, 0, this::creditConcurrently);
			case EARLY_READ_WITH_STALE_SNAPSHOT ->
				readFirst(this.shop::readBeforeTransaction, 9, this::creditConcurrently);
			case BATCH -> batch();
			case DELAYED_COMMIT -> delayedCommit();
		}
		return this.ledger.outcome(this.table);
	}

	/** Makes more calls than a pool has connections, so that a leak causes a failure. */
	private void oneThread() {
		List<Long> allOthers = IntStream.range(1, Ledger.ACCOUNTS).mapToObj(this.ledger::account).toList();
		Transfer acrossShards = new Transfer(this.ledger.account(0), allOthers, Scenarios::doNothing);
		for (int i = 0; i < 6; i++) {
			this.ledger.call(this.shop::lockFirst, acrossShards);
			this.ledger.call(this.shop::lockAsFirstStep, this.ledger.transfer(1, 2));
		}
		this.ledger.call(this.shop::lockFirst, acrossShards.beforeCredit(() -> {
			throw new UnsupportedOperationException("The transfer was declined");
		}));
		this.ledger.call(this.shop::lockFirst, acrossShards);
	}

	private void contention() {
		// The first transfers wait until all have read, which a working lock prevents.
		CountDownLatch reads = new CountDownLatch(THREADS);
		Duration timeout = this.deployment.isLocked() ? Duration.ofMillis(200) : Duration.ofMinutes(1);
		List<Shop> shops = IntStream.range(0, THREADS)
			.mapToObj((thread) -> this.deployment.instance(thread % 2))
			.toList();
		List<CompletableFuture<Void>> threads = new ArrayList<>();
		for (int thread = 0; thread < THREADS; thread++) {
			Shop shop = shops.get(thread);
			Transfer transfer = this.ledger.transfer(0, 1 + thread).beforeCredit(() -> arriveAndAwait(reads, timeout));
			threads.add(inThread(() -> {
				for (int i = 0; i < 5; i++) {
					this.ledger.call(shop::lockFirst, transfer);
					this.ledger.call(shop::lockAsFirstStep, transfer);
				}
			}));
		}
		threads.forEach(CompletableFuture::join);
	}

	/** Begins with a regular transfer, which puts its accounts into any cache. */
	private void readFirst(ReadingMethod method, int account, Runnable afterRead) {
		this.ledger.call(this.shop::lockFirst, this.ledger.transfer(0, 1));
		this.ledger.call((transfer) -> method.call(this.ledger.account(account), afterRead, transfer),
				this.ledger.transfer(0, 2));
	}

	private void creditConcurrently() {
		inThread(() -> this.ledger.call(this.shop::lockFirst, this.ledger.transfer(0, 3))).join();
	}

	private void writeFirst() {
		Transfer fee = this.ledger.transfer(8, 9);
		Transfer transfer = this.ledger.transfer(0, 1);
		this.ledger.call(() -> this.shop.writeInTransaction(fee, transfer), List.of(fee, transfer));
	}

	private void batch() {
		List<Transfer> items = IntStream.range(0, 5).mapToObj((i) -> this.ledger.transfer(i, 5 + i)).toList();
		this.ledger.call(() -> this.shop.runBatch(items), items);
	}

	private void delayedCommit() throws Exception {
		Shop successor = this.deployment.instance(1);
		Delay delay = new Delay();
		Transfer delayed = this.ledger.transfer(0, 1).beforeCredit(() -> this.proxy.delayNextCommit(delay));
		CompletableFuture<Void> first = inThread(() -> this.ledger.call(this.shop::lockFirst, delayed));
		CompletableFuture.anyOf(delay.started(), first).join();
		if (!delay.started().isDone()) {
			throw new IllegalStateException("No commit was delayed: " + this.ledger.outcome(this.table));
		}
		this.deployment.expireLock(delayed.target(), this.table);

		// The commit arrives when the next holder has read too early, or waits for it.
		CountDownLatch read = new CountDownLatch(1);
		Transfer next = this.ledger.transfer(0, 2).beforeCredit(read::countDown);
		CompletableFuture<Void> second = inThread(() -> this.ledger.call(successor::lockFirst, next));
		boolean hasRead = false;
		while (!hasRead && !second.isDone() && !this.table.hasWaiter()) {
			hasRead = read.await(20, TimeUnit.MILLISECONDS);
		}
		delay.ended().complete(null);
		CompletableFuture.allOf(first, second).join();
	}

	private static void doNothing() {
	}

	private static void arriveAndAwait(CountDownLatch latch, Duration timeout) {
		latch.countDown();
		try {
			var _ = latch.await(timeout.toMillis(), TimeUnit.MILLISECONDS);
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
			throw new IllegalStateException(ex);
		}
	}

	private static CompletableFuture<Void> inThread(Runnable work) {
		return CompletableFuture.runAsync(work, Thread.ofPlatform().daemon()::start);
	}

	private interface ReadingMethod {

		void call(long account, Runnable afterRead, Transfer transfer);

	}

}
