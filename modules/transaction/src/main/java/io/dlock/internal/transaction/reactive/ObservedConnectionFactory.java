package io.dlock.internal.transaction.reactive;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

import io.dlock.internal.core.CallContext;
import io.dlock.internal.core.PinnedLeases;
import io.dlock.internal.fence.GateHealth;
import io.dlock.internal.transaction.SpringTransactionBinding;
import io.r2dbc.spi.Batch;
import io.r2dbc.spi.Connection;
import io.r2dbc.spi.ConnectionFactory;
import io.r2dbc.spi.Statement;
import io.r2dbc.spi.TransactionDefinition;
import io.r2dbc.spi.Wrapped;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;
import reactor.core.publisher.SignalType;

import org.springframework.aop.support.AopUtils;
import org.springframework.core.InfrastructureProxy;
import org.springframework.core.NativeDetector;
import org.springframework.r2dbc.connection.DelegatingConnectionFactory;
import org.springframework.transaction.reactive.TransactionContext;
import org.springframework.util.ClassUtils;

/**
 * Gives a transaction manager connections that report to an {@link R2dbcTransaction}.
 * Spring binds such a connection under the application's own factory, so every client of
 * that factory uses it within the transaction.
 */
final class ObservedConnectionFactory extends DelegatingConnectionFactory implements InfrastructureProxy {

	private final SpringTransactionBinding binding;

	/** Null if advisory locks are disabled. */
	private final @Nullable GateHealth health;

	ObservedConnectionFactory(ConnectionFactory target, SpringTransactionBinding binding, @Nullable GateHealth health) {
		super(target);
		this.binding = binding;
		this.health = health;
	}

	@Override
	public Object getWrappedObject() {
		return (unwrap() instanceof InfrastructureProxy proxy) ? proxy.getWrappedObject() : unwrap();
	}

	@Override
	public Mono<? extends Connection> create() {
		return Mono.deferContextual((subscriber) -> {
			TransactionContext context = subscriber.getOrDefault(TransactionContext.class, null);
			// Spring suspends all synchronizations before it begins a transaction.
			if (context == null || context.getSynchronizations() != null) {
				return super.create();
			}
			ReactiveCommitCheck check = new ReactiveCommitCheck();
			CompletableFuture<R2dbcTransaction> connected = new CompletableFuture<>();
			CompletableFuture<Void> cleanedUp = new CompletableFuture<>();
			var _ = connected.thenCompose((transaction) -> transaction.cleanedUp).thenAccept(cleanedUp::complete);
			Mono<? extends Connection> connection = Mono.defer(super::create);
			WorkCancellation work = WorkCancellation.of(subscriber);
			if (work != null) {
				PinnedLeases.unwrap(subscriber.get(CallContext.class).allLeases()).forEach(check::add);
				work.add(connected, cleanedUp);
				connection = work.refuseIfStopped().then(connection);
			}
			this.binding.leasesOfCurrentThread().forEach(check::add);
			connect(connected,
					connection
						.map((target) -> new R2dbcTransaction(getWrappedObject(), target, context, check,
								this.binding.verifier(), this.health))
						.contextWrite(subscriber));
			return Mono.fromFuture(connected).doOnCancel(() -> {
				// Spring then never returns the connection.
				var _ = connected.thenAccept(R2dbcTransaction::discard);
				R2dbcTransaction.abandonSuspended(context);
				check.end();
			})
				.doOnError((_) -> check.end())
				// This follows Spring's response to a failure, which resumes the caller.
				.doFinally((signal) -> {
					if (signal != SignalType.ON_COMPLETE) {
						cleanedUp.complete(null);
					}
				})
				.map((transaction) -> observe(Connection.class, transaction.connection, transaction));
		});
	}

	/**
	 * Passes on only a cancellation that precedes the connection. After a later one, the
	 * pool would take the connection back while dlock is still beginning its transaction.
	 */
	private static void connect(CompletableFuture<R2dbcTransaction> connected, Mono<R2dbcTransaction> connection) {
		Disposable request = connection.doOnNext((transaction) -> {
			if (!connected.complete(transaction)) {
				transaction.discard();
			}
		}).subscribe(null, connected::completeExceptionally);
		var _ = connected.exceptionally((_) -> {
			request.dispose();
			return null;
		});
	}

	/** Keeps the driver's own interfaces, except in a native image, which lacks hints. */
	private static <T> T observe(Class<T> type, Object target, R2dbcTransaction transaction) {
		Class<?>[] interfaces = (NativeDetector.inNativeImage() ? Stream.of(type, Wrapped.class)
				: Stream.of(ClassUtils.getAllInterfaces(target)))
			.filter((each) -> each.isInstance(target) && Modifier.isPublic(each.getModifiers()))
			.toArray(Class<?>[]::new);
		return type.cast(Proxy.newProxyInstance(target.getClass().getClassLoader(), interfaces,
				new Handler(target, transaction)));
	}

	/** Intercepts the calls of a connection, a statement or a batch. */
	private record Handler(Object target, R2dbcTransaction transaction) implements InvocationHandler {

		@Override
		@SuppressWarnings("ReferenceEquality") // A proxy stands for one object.
		public @Nullable Object invoke(Object proxy, Method method, @Nullable Object[] arguments) throws Throwable {
			if (method.getName().equals("equals")) {
				return proxy == arguments[0];
			}
			if (this.target instanceof Connection connection) {
				Mono<Void> intercepted = switch (method.getName()) {
					case "beginTransaction" ->
						(arguments != null && arguments[0] instanceof TransactionDefinition definition)
								? this.transaction.begin(definition) : null;
					case "commitTransaction" -> this.transaction.commit(connection::commitTransaction);
					// This is how Spring commits after a callback's checked exception.
					case "setAutoCommit" -> Boolean.TRUE.equals(arguments[0])
							? this.transaction.commit(() -> connection.setAutoCommit(true)) : null;
					case "rollbackTransaction" -> this.transaction.rollback();
					case "close" ->
						this.transaction.close().doFinally((_) -> this.transaction.cleanedUp.complete(null));
					default -> null;
				};
				if (intercepted != null) {
					return intercepted;
				}
			}
			return switch (AopUtils.invokeJoinpointUsingReflection(this.target, method, arguments)) {
				case Object result when result == this.target && method.getReturnType().isInterface() -> proxy;
				case Statement statement when this.target instanceof Connection ->
					observe(Statement.class, statement, this.transaction);
				case Batch batch when this.target instanceof Connection ->
					observe(Batch.class, batch, this.transaction);
				case Publisher<?> results when method.getName().equals("execute") -> this.transaction.execute(results);
				case Object result -> result;
				case null -> null;
			};
		}

	}

}
