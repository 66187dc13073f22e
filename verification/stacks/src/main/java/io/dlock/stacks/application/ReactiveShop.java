package io.dlock.stacks.application;

import java.util.List;

import io.dlock.annotation.WithLock;
import io.dlock.context.CurrentLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Import;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.reactive.TransactionalOperator;

/**
 * The shop of a stack with reactive transactions. It requires a {@link ReactiveAccounts}
 * bean.
 */
@Import(ReactiveShop.Teller.class)
public class ReactiveShop implements Shop {

	private static final Logger logger = LoggerFactory.getLogger(ReactiveShop.class);

	private final Teller teller;

	private final ReactiveAccounts accounts;

	private final TransactionalOperator transaction;

	ReactiveShop(Teller teller, ReactiveAccounts accounts, TransactionalOperator transaction) {
		this.teller = teller;
		this.accounts = accounts;
		this.transaction = transaction;
	}

	@Override
	public void lockFirst(Transfer transfer) {
		this.teller.book(transfer).block();
	}

	@Override
	public void lockAsFirstStep(Transfer transfer) {
		inTransaction(this.teller.book(transfer));
	}

	@Override
	public void readInTransaction(long account, Runnable afterRead, Transfer transfer) {
		inTransaction(this.accounts.balance(account).then(blocking(afterRead)).then(this.teller.book(transfer)));
	}

	@Override
	public void readBeforeTransaction(long account, Runnable afterRead, Transfer transfer) {
		this.accounts.balance(account).then(blocking(afterRead)).then(this.teller.book(transfer)).block();
	}

	@Override
	public void writeInTransaction(Transfer fee, Transfer transfer) {
		inTransaction(move(this.accounts, fee).then(this.teller.book(transfer)));
	}

	@Override
	public void runBatch(List<Transfer> transfers) {
		inTransaction(Flux.fromIterable(transfers)
			.concatMap((item) -> this.teller.bookItem(item)
				.doOnError((ex) -> logger.info("Skipping an item", ex))
				.onErrorComplete())
			.then());
	}

	private void inTransaction(Mono<Void> work) {
		this.transaction.transactional(work).block();
	}

	/** Reads and later writes, which is correct only under a lock. */
	private static Mono<Void> move(ReactiveAccounts accounts, Transfer transfer) {
		Flux<Void> debits = Flux.fromIterable(transfer.sources())
			.concatMap((id) -> accounts.balance(id).flatMap((balance) -> accounts.setBalance(id, balance - 1)));
		return accounts.balance(transfer.target())
			.flatMap((balance) -> debits.then(blocking(transfer.beforeCredit()))
				.then(accounts.setBalance(transfer.target(), balance + transfer.sources().size())));
	}

	private static Mono<Void> blocking(Runnable step) {
		return Mono.<Void>fromRunnable(step).subscribeOn(Schedulers.boundedElastic());
	}

	/** Books transfers under their lock. */
	static class Teller {

		/** The name separates the locks of applications that share a server. */
		private static final String KEY = "${shop.name}:#{#transfer.target()}";

		private final ReactiveAccounts accounts;

		private final boolean locked;

		Teller(ReactiveAccounts accounts, @Value("${dlock.enabled}") boolean locked) {
			this.accounts = accounts;
			this.locked = locked;
		}

		@WithLock(KEY)
		@Transactional
		public Mono<Void> book(Transfer transfer) {
			return moveUnderLock(transfer);
		}

		@WithLock(KEY)
		public Mono<Void> bookItem(Transfer transfer) {
			return moveUnderLock(transfer);
		}

		private Mono<Void> moveUnderLock(Transfer transfer) {
			if (this.locked) {
				CurrentLock.lease(); // Fails if the annotation has no effect.
			}
			return move(this.accounts, transfer);
		}

	}

}
