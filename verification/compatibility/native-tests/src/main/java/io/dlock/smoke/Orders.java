package io.dlock.smoke;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import io.dlock.LockRegistry;
import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import io.dlock.context.CurrentLock;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Component;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;

/** Annotated methods, most of which return the key that they hold. */
@Component
class Orders {

	@WithLock("order:#{#order.id}")
	String byProperty(Order order) {
		return CurrentLock.lease().key();
	}

	@WithLock("invoice:#{#invoice.id()}")
	String byAccessor(Invoice invoice) {
		return CurrentLock.lease().key();
	}

	@WithLock("city:#{#customers[0].address.city.toLowerCase()}")
	String byPath(List<Customer> customers) {
		return CurrentLock.lease().key();
	}

	@WithLock("region:#{@region.name}")
	String byBean() {
		return CurrentLock.lease().key();
	}

	@WithLock("shard:#{T(Math).floorMod(#id, 4)}")
	String byType(int id) {
		return CurrentLock.lease().key();
	}

	@WithPermit(key = "provider:#{#provider.name}", permits = "2")
	boolean withPermit(Provider provider, LockRegistry locks) {
		return locks.holder("provider:" + provider.name()).isPresent();
	}

	@WithLock("counter")
	@Transactional
	void increment(JdbcTemplate jdbc) {
		jdbc.update("UPDATE counter SET total = ?", jdbc.queryForObject("SELECT total FROM counter", int.class) + 1);
	}

	@WithLock("joined")
	@Transactional
	String inCallerTransaction() {
		return CurrentLock.lease().key();
	}

	@WithLock("separate")
	@Transactional(propagation = Propagation.REQUIRES_NEW)
	String inNewTransaction() {
		return CurrentLock.lease().key();
	}

	@WithLock(key = "future", maxHold = "200ms")
	CompletableFuture<String> withMaxHold(CompletableFuture<String> work) {
		return work;
	}

	@WithLock("mono")
	Mono<Boolean> reactive(LockRegistry locks) {
		return Mono.delay(Duration.ofMillis(50), Schedulers.boundedElastic())
			.map((tick) -> locks.holder("mono").isPresent());
	}

	record Order(long id) {
	}

	record Invoice(long id) {
	}

	record Provider(String name) {
	}

	record Address(String city) {
	}

	static class Customer {

		public Address getAddress() {
			return new Address("Oslo");
		}

	}

	@Component("region")
	static class Region {

		public String getName() {
			return "eu";
		}

	}

}
