package io.dlock.stacks.application;

import java.util.List;
import java.util.function.Consumer;

import io.dlock.annotation.WithLock;
import io.dlock.context.CurrentLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Import;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * The shop of a stack with blocking transactions. It requires an {@link Accounts} bean,
 * and uses a {@link Batch} bean if there is one.
 */
@EnableTransactionManagement(proxyTargetClass = true)
@Import(BlockingShop.Teller.class)
public class BlockingShop implements Shop {

	private static final Logger logger = LoggerFactory.getLogger(BlockingShop.class);

	private final Teller teller;

	private final Accounts accounts;

	private final TransactionTemplate transaction;

	private final Batch batch;

	BlockingShop(Teller teller, Accounts accounts, PlatformTransactionManager manager, ObjectProvider<Batch> batch) {
		this.teller = teller;
		this.accounts = accounts;
		this.transaction = new TransactionTemplate(manager);
		this.batch = batch.getIfAvailable(() -> this::runLoop);
	}

	@Override
	public void lockFirst(Transfer transfer) {
		this.accounts.inRequest(() -> this.teller.book(transfer));
	}

	@Override
	@Transactional
	public void lockAsFirstStep(Transfer transfer) {
		this.teller.book(transfer);
	}

	@Override
	@Transactional
	public void readInTransaction(long account, Runnable afterRead, Transfer transfer) {
		this.accounts.balance(account);
		afterRead.run();
		this.teller.book(transfer);
	}

	@Override
	public void readBeforeTransaction(long account, Runnable afterRead, Transfer transfer) {
		this.accounts.inRequest(() -> {
			this.accounts.balance(account);
			afterRead.run();
			this.teller.book(transfer);
		});
	}

	@Override
	@Transactional
	public void writeInTransaction(Transfer fee, Transfer transfer) {
		this.accounts.balance(fee.target());
		this.accounts.add(fee.target(), fee.sources().size());
		fee.sources().forEach((source) -> this.accounts.add(source, -1));
		this.teller.book(transfer.beforeCredit(() -> this.accounts.balance(fee.target())));
	}

	@Override
	public void runBatch(List<Transfer> transfers) {
		this.batch.run(transfers, this.teller::bookItem);
	}

	private void runLoop(List<Transfer> items, Consumer<Transfer> processor) {
		this.transaction.executeWithoutResult((_) -> {
			for (Transfer item : items) {
				try {
					processor.accept(item);
				}
				catch (RuntimeException ex) {
					logger.info("Skipping an item", ex);
				}
			}
		});
	}

	/**
	 * Books transfers with a read and a later write, which is correct only under a lock.
	 */
	static class Teller {

		/** The name separates the locks of applications that share a server. */
		private static final String KEY = "${shop.name}:#{#transfer.target()}";

		private final Accounts accounts;

		private final boolean locked;

		Teller(Accounts accounts, @Value("${dlock.enabled}") boolean locked) {
			this.accounts = accounts;
			this.locked = locked;
		}

		@WithLock(KEY)
		@Transactional
		public void book(Transfer transfer) {
			move(transfer);
		}

		/** Is not transactional, so an exception does not roll back the batch. */
		@WithLock(KEY)
		public void bookItem(Transfer transfer) {
			move(transfer);
		}

		private void move(Transfer transfer) {
			if (this.locked) {
				CurrentLock.lease(); // Fails if the annotation has no effect on this
										// stack.
			}
			long balance = this.accounts.balance(transfer.target());
			for (long source : transfer.sources()) {
				this.accounts.setBalance(source, this.accounts.balance(source) - 1);
			}
			transfer.beforeCredit().run();
			this.accounts.setBalance(transfer.target(), balance + transfer.sources().size());
		}

	}

}
