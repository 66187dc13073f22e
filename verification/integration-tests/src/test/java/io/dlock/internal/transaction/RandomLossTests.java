package io.dlock.internal.transaction;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;

import io.dlock.context.CurrentLock;
import io.dlock.internal.core.Operator;
import io.dlock.internal.transaction.TwoManagerApplication.Api;
import io.dlock.internal.transaction.TwoManagerApplication.Steps;
import io.dlock.reactive.ReactiveLocks;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.RedisServer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import reactor.core.publisher.Mono;

import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.support.DefaultTransactionDefinition;

import static io.dlock.internal.transaction.TwoManagerApplication.KEY;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

/**
 * Loses a lock at a random point of randomly nested R2DBC transactions. Every connection
 * must return to the pool, and each transaction must have all of its rows or none. To
 * repeat one program, set {@code -Dseed} and {@code -Dprograms=1}.
 */
@Tag("slow")
@EnabledIf(value = "io.dlock.testing.RedisServer#isInstalled", disabledReason = RedisServer.NOT_INSTALLED)
class RandomLossTests {

	private static final List<Propagation> SCOPES = List.of(Propagation.REQUIRED, Propagation.REQUIRES_NEW,
			Propagation.SUPPORTS, Propagation.NOT_SUPPORTED);

	@Test
	void lossLeaksNoConnectionAndSplitsNoTransaction() {
		try (RedisServer redis = RedisServer.start(); DatabaseServer server = DatabaseServer.start("postgres")) {
			assumeTrue(!server.url().startsWith("jdbc:h2"), DatabaseServer.NO_POSTGRES);
			server.execute("CREATE TABLE account (balance INT)", "INSERT INTO account VALUES (0)",
					"CREATE TABLE line (owner INT)");
			try (var application = new TwoManagerApplication(server, redis)) {
				int firstSeed = Integer.getInteger("seed", 1);
				int programs = Integer.getInteger("programs", 150);
				int losses = 0;
				for (int seed = firstSeed; seed < firstSeed + programs; seed++) {
					Program program = new Program(application, seed);
					program.runAndCheck();
					losses += program.lost ? 1 : 0;
				}
				assertThat(losses).isGreaterThanOrEqualTo(programs / 2);
			}
		}
	}

	/** A physical transaction, and what its caller has been told. */
	private static final class Transaction {

		private static final AtomicInteger ids = new AtomicInteger();

		private final int id = ids.incrementAndGet();

		private int lines;

		private volatile @Nullable Boolean committed;

	}

	private static final class Program {

		private final TwoManagerApplication application;

		private final Steps steps;

		private final Random random;

		private final StringBuilder text = new StringBuilder();

		private final List<Transaction> transactions = new ArrayList<>();

		/** The number of statements under the lock, which are the points of a loss. */
		private int points;

		private int lossPoint;

		private volatile boolean lost;

		Program(TwoManagerApplication application, int seed) {
			this.application = application;
			this.steps = application.with(Api.R2DBC);
			this.random = new Random(seed * 0x9E3779B97F4A7C15L);
			this.text.append("seed ").append(seed).append(": ");
		}

		void runAndCheck() {
			Mono<Void> program = this.random.nextBoolean() ? lockedCall(null) : callerThatHandlesLoss();
			this.lossPoint = this.random.nextInt(this.points);
			String description = this.text + " with a loss after statement " + this.lossPoint;
			assertThat(program.onErrorComplete().toFuture()).as(description).succeedsWithin(Duration.ofSeconds(30));
			await(description).pollInterval(Duration.ofMillis(5))
				.until(() -> this.application.pool.getMetrics().orElseThrow().acquiredSize() == 0
						&& this.application.locks.leases().isEmpty());
			List<Integer> owners = this.application.client.sql("DELETE FROM line RETURNING owner")
				.mapValue(Integer.class)
				.all()
				.collectList()
				.block();
			for (Transaction transaction : this.transactions) {
				Boolean committed = transaction.committed;
				assertThat((int) owners.stream().filter((owner) -> owner == transaction.id).count()).as(description)
					.isIn((committed == null) ? List.of(0, transaction.lines)
							: List.of(committed ? transaction.lines : 0));
			}
		}

		private Mono<Void> callerThatHandlesLoss() {
			Transaction caller = begin();
			this.text.append("a transaction that handles the failure of ");
			return track(caller, this.steps.transaction(
					write(caller).then(lockedCall(caller).onErrorComplete()).then(write(caller)).then(end(caller))));
		}

		private Mono<Void> lockedCall(@Nullable Transaction caller) {
			if (this.random.nextInt(4) == 0) {
				this.text.append("withLock");
				return this.steps.withLock(KEY, body(caller, 2));
			}
			this.text.append("@WithLock ");
			Propagation propagation = pickScope();
			Transaction own = enter(propagation, caller);
			Mono<Void> body = body(own, 2);
			var bank = this.application.reactiveBank;
			return switch (propagation) {
				case REQUIRED -> bank.lockedTransaction(body);
				case REQUIRES_NEW -> bank.lockedNewTransaction(body);
				case SUPPORTS -> bank.lockedSupporting(body);
				default -> bank.lockedOutsideTransaction(body);
			};
		}

		/** The depth leaves the pool a connection for each open scope. */
		private Mono<Void> body(@Nullable Transaction current, int depth) {
			this.text.append("{ ");
			Mono<Void> body = statement(current);
			for (int i = (depth > 0) ? this.random.nextInt(3) : 0; i > 0; i--) {
				body = body.then(scope(current, depth - 1)).then(statement(current));
			}
			this.text.append("} ");
			return body;
		}

		private Mono<Void> scope(@Nullable Transaction outer, int depth) {
			Propagation propagation = pickScope();
			Transaction inner = enter(propagation, outer);
			var definition = new DefaultTransactionDefinition(propagation.value());
			Mono<Void> body = body(inner, depth);
			if (inner == null || inner.equals(outer)) {
				return this.steps.transaction(definition, body);
			}
			Mono<Void> scope = track(inner, this.steps.transaction(definition, body.then(end(inner))));
			return this.random.nextBoolean() ? scope.onErrorComplete()
					: scope.onErrorComplete(ArithmeticException.class);
		}

		private Propagation pickScope() {
			Propagation propagation = SCOPES.get(this.random.nextInt(SCOPES.size()));
			this.text.append(propagation);
			return propagation;
		}

		private @Nullable Transaction enter(Propagation propagation, @Nullable Transaction outer) {
			return switch (propagation) {
				case REQUIRED -> (outer != null) ? outer : begin();
				case REQUIRES_NEW -> begin();
				case SUPPORTS -> outer;
				default -> null;
			};
		}

		private Transaction begin() {
			this.transactions.add(new Transaction());
			return this.transactions.getLast();
		}

		private Mono<Void> track(Transaction transaction, Mono<Void> scope) {
			return scope.doOnSuccess((_) -> transaction.committed = true);
		}

		/** Declines every third transaction. */
		private Mono<Void> end(Transaction transaction) {
			if (this.random.nextInt(3) > 0) {
				return Mono.empty();
			}
			transaction.committed = false;
			return Mono.error(ArithmeticException::new);
		}

		private Mono<Void> write(Transaction transaction) {
			transaction.lines++;
			return this.steps.execute("INSERT INTO line VALUES (" + transaction.id + ")");
		}

		/** Without a pause, the loss races with whatever follows the statement. */
		private Mono<Void> statement(@Nullable Transaction current) {
			int point = this.points++;
			this.text.append(point).append(' ');
			Mono<?> pause = this.random.nextBoolean() ? Mono.delay(Duration.ofMillis(20)) : Mono.empty();
			Mono<?> loss = ReactiveLocks.fromCallable(() -> {
				Operator.expire(CurrentLock.lease());
				this.lost = true;
				return null;
			}).then(pause);
			return ((current != null) ? write(current) : this.steps.read())
				.then(Mono.defer(() -> (point == this.lossPoint) ? loss.then() : Mono.empty()));
		}

	}

}
