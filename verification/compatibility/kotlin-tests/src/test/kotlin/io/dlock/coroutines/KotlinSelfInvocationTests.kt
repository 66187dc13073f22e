package io.dlock.coroutines

import io.dlock.annotation.WithLock
import io.dlock.autoconfigure.DlockAutoConfiguration
import io.dlock.context.CurrentLock
import io.dlock.reactive.ReactiveLocks
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.reactor.awaitSingle
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.yield
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Tag
import org.junit.jupiter.api.Test
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.ValueSource
import org.springframework.beans.factory.annotation.Autowired
import org.springframework.boot.autoconfigure.AutoConfigurations
import org.springframework.boot.test.context.runner.ApplicationContextRunner
import org.springframework.context.annotation.Lazy
import org.springframework.stereotype.Component
import java.util.Optional

/** Tests the check for self-invocation on the code that Kotlin's compiler generates. */
@Tag("kotlin")
class KotlinSelfInvocationTests {

    private val runner = ApplicationContextRunner()
        .withConfiguration(AutoConfigurations.of(DlockAutoConfiguration::class.java))
        .withPropertyValues("dlock.store=memory")

    @ParameterizedTest
    @ValueSource(
        classes = [
            DefaultArgument::class, InLambda::class, FunctionReference::class, AfterSuspension::class, InCoroutine::class,
        ],
    )
    fun callOnThisFailsStartup(type: Class<*>) {
        runner.withBean(type).run { assertThat(it).failure.rootCause().hasMessageContaining("on 'this'") }
    }

    @Test
    fun selfInjectionHoldsLock() {
        runner.withBean(SelfInjection::class.java).run { context ->
            val bean = context.getBean(SelfInjection::class.java)
            assertThat(bean.pay()).isEqualTo("account")
            assertThat(runBlocking { bean.call() }).containsExactly("account", "account", "account")
        }
    }

    @Test
    fun suspendingDefaultMethodHoldsLock() {
        runner.withBean(Payments::class.java).run { context ->
            assertThat(runBlocking { context.getBean(Paying::class.java).pay() }).isEqualTo("account")
        }
    }

    interface Paying {

        @WithLock("account")
        suspend fun pay(): String = ReactiveLocks.fromCallable { CurrentLock.lease().key() }.awaitSingle()
    }

    @Component
    class Payments : Paying

    @Component
    class Locked {

        @WithLock("account")
        fun pay(amount: Long = 1): String = CurrentLock.lease().key()

        @WithLock("account")
        suspend fun payLater(amount: Long = 1): String {
            yield()
            return ReactiveLocks.fromCallable { CurrentLock.lease().key() }.awaitSingle()
        }
    }

    class DefaultArgument : Locked() {
        fun call() = pay()
    }

    class InLambda : Locked() {
        fun call(amount: Long): String = Optional.empty<String>().orElseGet { "$amount" + pay(amount) }
    }

    class FunctionReference : Locked() {
        fun call(): (Long) -> String = this::pay
    }

    class AfterSuspension : Locked() {
        suspend fun call(): Int {
            yield()
            return payLater().length
        }
    }

    class InCoroutine : Locked() {
        suspend fun call() = coroutineScope { payLater(2).length }
    }

    class SelfInjection : Locked() {

        @Lazy
        @Autowired
        private lateinit var self: SelfInjection

        suspend fun call() = listOf(self.payLater(), coroutineScope { self.payLater(2) }, with(self) { pay() })
    }
}
