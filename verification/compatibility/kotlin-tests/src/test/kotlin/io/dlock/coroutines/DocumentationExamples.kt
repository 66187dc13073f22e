package io.dlock.coroutines

import io.dlock.LockRegistry
import io.dlock.annotation.SingletonJob
import io.dlock.annotation.WithLock
import io.dlock.annotation.WithPermit
import io.dlock.context.CurrentJob
import io.dlock.context.CurrentLock
import io.dlock.reactive.ReactiveLocks
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.reactor.awaitSingle
import kotlinx.coroutines.reactor.mono
import kotlinx.coroutines.withTimeout
import org.springframework.scheduling.annotation.Scheduled
import org.springframework.stereotype.Service
import org.springframework.transaction.annotation.Transactional
import reactor.core.scheduler.Schedulers
import java.time.Duration
import java.time.Instant
import kotlin.time.Duration.Companion.seconds

/** The Kotlin examples of the documentation. `KotlinSnippetTests` verifies that none is missing. */
@Service
class DocumentationExamples(
    val locks: LockRegistry,
    val store: Store,
    val shipments: Shipments,
    val model: Model,
    val report: Report,
) {

    @WithLock("order:#{#order.id}")
    @Transactional
    suspend fun pay(order: Order): Receipt = withTimeout(10.seconds) {
        store.pay(order)
    }

    suspend fun refund(order: Order): Receipt {
        val lock = locks.obtain("order:${order.id}")
        return ReactiveLocks.withLock(lock, Duration.ofSeconds(5), mono { store.refund(order) }).awaitSingle()
    }

    fun shipAndTrack(order: Order): String {
        val lock = locks.obtain("order:${order.id}")
        lock.run<Exception> { shipments.ship(order) }
        return lock.call<_, Exception>(Duration.ofSeconds(5)) { shipments.track(order) }
    }

    @WithLock("order:#{#order.id}")
    suspend fun save(order: Order) {
        val token = ReactiveLocks.fromCallable { CurrentLock.lease().fencingToken() }.awaitSingle()
        store.save(order, token)
    }

    @WithLock("order:#{#order.id}")
    suspend fun ship(order: Order) {
        ReactiveLocks.fromCallable { shipments.ship(order) }.subscribeOn(Schedulers.boundedElastic()).awaitSingle()
    }

    @WithPermit(key = "model", permits = "20")
    fun answer(prompt: String): Flow<String> = model.stream(prompt)

    @SingletonJob(name = "shop-report", maxRetries = 3)
    @Scheduled(cron = "0 0 2 * * *", zone = "UTC")
    suspend fun nightlyReport() {
        val time = ReactiveLocks.fromCallable { CurrentJob.scheduledTime() }.awaitSingle()
        report.write(time)
    }
}

data class Order(val id: Long)

data class Receipt(val id: Long)

interface Store {
    suspend fun pay(order: Order): Receipt
    suspend fun refund(order: Order): Receipt
    suspend fun save(order: Order, fencingToken: Long)
}

interface Shipments {
    fun ship(order: Order)
    fun track(order: Order): String
}

interface Model {
    fun stream(prompt: String): Flow<String>
}

interface Report {
    suspend fun write(time: Instant)
}
