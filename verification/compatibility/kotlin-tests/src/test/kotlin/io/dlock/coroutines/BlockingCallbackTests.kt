package io.dlock.coroutines

import io.dlock.LockRegistry
import io.dlock.autoconfigure.DlockAutoConfiguration
import io.dlock.context.CurrentLock
import org.assertj.core.api.Assertions.assertThat
import org.assertj.core.api.Assertions.assertThatThrownBy
import org.junit.jupiter.api.Tag
import org.junit.jupiter.api.Test
import org.springframework.boot.autoconfigure.AutoConfigurations
import org.springframework.boot.test.context.runner.ApplicationContextRunner
import java.io.IOException
import java.time.Duration

/**
 * Tests for the blocking callbacks, whose exception type Kotlin cannot infer. Kotlin's own `run` function
 * would execute the same block without a lock, so the callbacks check what they hold.
 */
@Tag("kotlin")
class BlockingCallbackTests {

    private val timeout = Duration.ofSeconds(5)

    @Test
    fun runHoldsLock() = withLocks { locks ->
        val lock = locks.obtain("order")
        val held = mutableListOf<String>()
        lock.run<Exception> { held.add(currentKey()) }
        lock.run<Exception>(timeout) { held.add(currentKey()) }
        assertThat(lock.tryRun<Exception> { held.add(currentKey()) }).isTrue()
        lock.acquire().use { lease -> lease.run<Exception> { held.add(currentKey()) } }
        locks.acquireAll(timeout, "order").use { leases -> leases.run<Exception> { held.add(currentKey()) } }
        assertThat(held).hasSize(5).containsOnly("order")
    }

    @Test
    fun callInfersResultType() = withLocks { locks ->
        val lock = locks.obtain("order")
        val key: String = lock.call<_, Exception> { currentKey() }
        val missing: String? = lock.call<_, Exception>(timeout) { currentKey().takeIf { it != "order" } }
        assertThat(key).isEqualTo("order")
        assertThat(missing).isNull()
        assertThat(lock.tryCall<_, Exception> { currentKey() }).contains("order")
    }

    @Test
    fun semaphoreCallbackHoldsPermit() = withLocks { locks ->
        val semaphore = locks.obtainSemaphore("provider", 2)
        semaphore.run<Exception> { assertThat(locks.leases()).hasSize(1) }
        assertThat(semaphore.call<_, Exception> { locks.leases().single().key() }).isEqualTo("provider")
    }

    @Test
    fun checkedExceptionPropagatesAndReleasesLock() = withLocks { locks ->
        val failure = IOException("declined")
        assertThatThrownBy { locks.obtain("order").run<Exception> { throw failure } }.isSameAs(failure)
        assertThat(locks.holder("order")).isEmpty()
    }

    private fun currentKey() = CurrentLock.lease().key()

    private fun withLocks(body: (LockRegistry) -> Unit) {
        ApplicationContextRunner()
            .withConfiguration(AutoConfigurations.of(DlockAutoConfiguration::class.java))
            .withPropertyValues("dlock.store=memory")
            .run { body(it.getBean(LockRegistry::class.java)) }
    }
}
