package io.dlock.stacks.application;

import reactor.core.publisher.Mono;

/**
 * Accesses the table {@code account} through one reactive library.
 */
public interface ReactiveAccounts {

	Mono<Long> balance(long id);

	Mono<Void> setBalance(long id, long balance);

}
