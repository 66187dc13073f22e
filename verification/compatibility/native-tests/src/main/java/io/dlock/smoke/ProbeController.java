package io.dlock.smoke;

import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;

import io.dlock.LockRegistry;
import io.dlock.context.CurrentLock;

import org.springframework.beans.factory.BeanFactory;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.RestController;

/** Runs one probe per request, so that each can fail independently. */
@RestController
record ProbeController(Orders orders, LockRegistry locks, TransactionTemplate transaction, JdbcTemplate jdbc,
		BeanFactory beans) {

	@GetMapping("/probes/{name}")
	String probe(@PathVariable String name) {
		try {
			return String.valueOf(run(name));
		}
		catch (Throwable ex) {
			ex.printStackTrace();
			return ex.toString();
		}
	}

	private Object run(String name) throws Exception {
		return switch (name) {
			case "callback" -> this.locks.obtain("callback").call(() -> CurrentLock.lease().key());
			case "read-lock" ->
				this.locks.obtainReadWriteLock("catalog").readLock().call(() -> CurrentLock.lease().key());
			case "key-property" -> this.orders.byProperty(new Orders.Order(1));
			case "key-accessor" -> this.orders.byAccessor(new Orders.Invoice(2));
			case "key-path" -> this.orders.byPath(List.of(new Orders.Customer()));
			case "key-bean" -> this.orders.byBean();
			case "key-type" -> this.orders.byType(7);
			case "permit" -> this.orders.withPermit(new Orders.Provider("bank"), this.locks);
			case "held-until-commit" -> this.transaction.execute((status) -> isHeld(this.orders.inCallerTransaction()));
			case "held-after-requires-new" ->
				this.transaction.execute((status) -> isHeld(this.orders.inNewTransaction()));
			case "future" -> exceedMaxHold(new CompletableFuture<>());
			case "future-with-cancel" -> exceedMaxHold(new CancellableFuture());
			case "mono" -> this.orders.reactive(this.locks).block();
			case "undeclared" -> this.beans.getBean("undeclared", Callable.class).call();
			case "increment" -> {
				this.orders.increment(this.jdbc);
				yield "done";
			}
			default -> throw new IllegalArgumentException(name);
		};
	}

	private boolean isHeld(String key) {
		return this.locks.holder(key).isPresent();
	}

	private String exceedMaxHold(CompletableFuture<String> work) throws Exception {
		try {
			return this.orders.withMaxHold(work).get(1, TimeUnit.MINUTES);
		}
		catch (ExecutionException ex) {
			return ex.getCause().getClass().getSimpleName();
		}
		finally {
			work.complete("late");
		}
	}

	private static final class CancellableFuture extends CompletableFuture<String> {

		@Override
		public boolean cancel(boolean interrupt) {
			System.out.println("Cancelling the work");
			return super.cancel(interrupt);
		}

	}

}
