@file:OptIn(ExperimentalUuidApi::class)

package io.dlock.coroutines

import io.dlock.LockRegistry
import io.dlock.annotation.SingletonJob
import io.dlock.annotation.WithLock
import io.dlock.annotation.WithPermit
import io.dlock.autoconfigure.DlockAutoConfiguration
import io.dlock.context.CurrentLock
import io.dlock.reactive.ReactiveLocks
import kotlinx.coroutines.Job
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.channels.ReceiveChannel
import kotlinx.coroutines.flow.flowOf
import kotlinx.coroutines.reactor.awaitSingle
import kotlinx.coroutines.reactor.mono
import kotlinx.coroutines.runBlocking
import org.assertj.core.api.Assertions.assertThat
import org.assertj.core.api.Assertions.assertThatThrownBy
import org.junit.jupiter.api.Tag
import org.junit.jupiter.api.Test
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.ValueSource
import org.springframework.boot.autoconfigure.AutoConfigurations
import org.springframework.boot.test.context.runner.ApplicationContextRunner
import org.springframework.stereotype.Component
import java.time.Duration
import kotlin.uuid.ExperimentalUuidApi
import kotlin.uuid.Uuid

/** Tests for Kotlin's types and for the methods that its compiler generates. */
@Tag("kotlin")
class KotlinSignatureTests {

    private val runner = ApplicationContextRunner()
        .withConfiguration(AutoConfigurations.of(DlockAutoConfiguration::class.java))
        .withPropertyValues("dlock.store=memory", "spring.application.name=shop")

    @ParameterizedTest
    @ValueSource(classes = [ReturnsJob::class, SuspendsAndReturnsJob::class, ReturnsChannel::class])
    fun resultThatOutlivesMethodFailsStartup(type: Class<*>) = assertRejected(type, "is lazy or asynchronous")

    @ParameterizedTest
    @ValueSource(classes = [ValueClassOverride::class, SuspendingOverride::class])
    fun parameterNameInBridgeMethodFailsStartup(type: Class<*>) = assertRejected(type, "bridge method")

    @ParameterizedTest
    @ValueSource(classes = [SuspendingWithPermit::class, FlowWithPermit::class])
    fun lockWithPermitFailsStartup(type: Class<*>) = assertRejected(type, "ReactiveLocks.withPermit")

    @Test
    fun suspendingFunctionTakesPermitInsideItsWork() = withBean<PermitInsideWork> { bean ->
        assertThat(runBlocking { bean.heldKeys() }).containsExactlyInAnyOrder("order", "provider")
    }

    @Test
    fun jvmOverloadsFailsStartup() = assertRejected(Overloaded::class.java, "@JvmOverloads")

    @Test
    fun parameterIndexInBridgeMethodYieldsSameKey() = withBean<IndexedOverride> { bean ->
        assertThat(bean.handle(OrderId(7))).isEqualTo("order:7")
        assertThat((bean as Handler<OrderId>).handle(OrderId(7))).isEqualTo("order:7")
    }

    @Test
    fun defaultNameOfInternalFunctionOmitsModule() = withBean<Keys> { bean ->
        assertThat(bean.sync()).isEqualTo("shop:bean.sync")
    }

    @Test
    fun valueClassYieldsSameKeyWhetherOrNotItIsNullable() = withBean<Keys> { bean ->
        assertThat(bean.byId(OrderId(7))).isEqualTo("order:7")
        assertThat(bean.byNullableId(OrderId(7))).isEqualTo("order:7")
        assertThatThrownBy { bean.byNullableId(null) }.hasMessageContaining("The value is null")
    }

    @Test
    fun uuidYieldsSameKeyAsInJava() = withBean<Keys> { bean ->
        val uuid = java.util.UUID.randomUUID().toString()
        assertThat(bean.byUuid(Uuid.parse(uuid))).isEqualTo("order:$uuid")
    }

    private fun assertRejected(type: Class<*>, reason: String) {
        runner.withBean("bean", type).run { assertThat(it.startupFailure).hasMessageContaining(reason) }
    }

    private inline fun <reified T : Any> withBean(crossinline body: (T) -> Unit) {
        runner.withBean("bean", T::class.java).run { body(it.getBean(T::class.java)) }
    }
}

@JvmInline
value class OrderId(val value: Long)

interface Handler<T> {
    fun handle(id: T): String
}

abstract class Loader<T> {
    open suspend fun load(id: T): T = id
}

@Component
class ReturnsJob {
    @SingletonJob
    fun sync(): Job = Job()
}

@Component
class SuspendsAndReturnsJob {
    @WithLock
    suspend fun sync() = Job()
}

@Component
class SuspendingWithPermit {
    @WithLock
    @WithPermit(permits = "2")
    suspend fun pay() = "paid"
}

@Component
class FlowWithPermit {
    @WithLock
    @WithPermit(permits = "2")
    fun payments() = flowOf("paid")
}

@Component
class PermitInsideWork(private val locks: LockRegistry) {
    @WithLock("order")
    suspend fun heldKeys(): List<String> {
        val work = mono { locks.leases().map { it.key() } }
        return ReactiveLocks.withPermit(locks.obtainSemaphore("provider", 2), Duration.ZERO, work).awaitSingle()
    }
}

@Component
class ReturnsChannel {
    @WithLock
    fun orders(): ReceiveChannel<Order> = Channel()
}

@Component
class ValueClassOverride : Handler<OrderId> {
    @WithLock("order:#{#id}")
    override fun handle(id: OrderId) = "handled"
}

@Component
class SuspendingOverride : Loader<String>() {
    @WithLock("order:#{#id}")
    override suspend fun load(id: String) = id
}

@Component
class Overloaded {
    @WithLock("order:#{#id}")
    @JvmOverloads
    fun ship(id: Long, express: Boolean = false) = "$id $express"
}

@Component
class IndexedOverride : Handler<OrderId> {
    @WithLock("order:#{#p0}")
    override fun handle(id: OrderId) = CurrentLock.lease().key()
}

@Component
class Keys {
    @SingletonJob
    internal fun sync() = CurrentLock.lease().key()

    @WithLock("order:#{#id}")
    fun byId(id: OrderId) = CurrentLock.lease().key()

    @WithLock("order:#{#id}")
    fun byNullableId(id: OrderId?) = CurrentLock.lease().key()

    @WithLock("order:#{#id}")
    fun byUuid(id: Uuid) = CurrentLock.lease().key()
}
