package io.dlock.coroutines

import io.dlock.annotation.SingletonJob
import io.dlock.autoconfigure.DlockAutoConfiguration
import io.dlock.context.CurrentJob
import io.dlock.internal.job.definition.JobCatalog
import io.dlock.internal.store.memory.InMemoryLockStore
import io.dlock.reactive.ReactiveLocks
import kotlinx.coroutines.reactor.awaitSingle
import org.aopalliance.intercept.MethodInterceptor
import org.assertj.core.api.Assertions.assertThat
import org.awaitility.Awaitility.await
import org.junit.jupiter.api.Tag
import org.junit.jupiter.api.Test
import org.springframework.aop.framework.autoproxy.DefaultAdvisorAutoProxyCreator
import org.springframework.aop.support.DefaultPointcutAdvisor
import org.springframework.boot.autoconfigure.AutoConfigurations
import org.springframework.boot.test.context.runner.ApplicationContextRunner
import org.springframework.scheduling.annotation.EnableScheduling
import org.springframework.scheduling.annotation.Scheduled
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler
import reactor.core.publisher.Mono
import java.time.Clock
import java.time.Duration
import java.time.Instant
import java.util.concurrent.CopyOnWriteArrayList
import java.util.function.Supplier

private val decorated = ThreadLocal.withInitial { false }

/** Tests a suspending job on two instances, one of which fires late. */
@Tag("kotlin")
class SuspendingJobTests {

    private val store = InMemoryLockStore(System::nanoTime)

    private val runs = CopyOnWriteArrayList<Run>()

    @Test
    fun runsOncePerScheduledTimeWithAdviceAndDecorator() {
        instance(Duration.ofMillis(-400)).run { _ ->
            instance(Duration.ZERO).run { _ ->
                val before = runs.size
                await().atMost(Duration.ofMinutes(1)).until { runs.size >= before + 3 }
            }
        }
        assertThat(runs).doesNotHaveDuplicates().allMatch { it.time.nano == 0 && it.advised && it.decorated }
    }

    private fun instance(clockSkew: Duration) = ApplicationContextRunner()
        .withConfiguration(AutoConfigurations.of(DlockAutoConfiguration::class.java))
        .withPropertyValues("dlock.store=memory")
        .withBean(InMemoryLockStore::class.java, Supplier { store.forAnotherInstance() })
        .withBean(ThreadPoolTaskScheduler::class.java, Supplier { scheduler(clockSkew) })
        .withBean(DefaultAdvisorAutoProxyCreator::class.java, Supplier { DefaultAdvisorAutoProxyCreator().apply { order = 0; isProxyTargetClass = true } })
        .withBean(DefaultPointcutAdvisor::class.java, Supplier { advisor() })
        .withBean(Job::class.java, Supplier { Job(runs) })

    private fun advisor() = DefaultPointcutAdvisor(JobCatalog.JOB_METHODS, MethodInterceptor { call ->
        (call.proceed() as Mono<*>).contextWrite { it.put("advised", true) }
    })

    private fun scheduler(clockSkew: Duration) = ThreadPoolTaskScheduler().apply {
        clock = Clock.offset(Clock.systemUTC(), clockSkew)
        setTaskDecorator { task ->
            Runnable {
                decorated.set(true)
                try {
                    task.run()
                } finally {
                    decorated.remove()
                }
            }
        }
    }

    data class Run(val time: Instant, val advised: Boolean, val decorated: Boolean)

    @EnableScheduling
    open class Job(private val runs: MutableList<Run>) {

        @SingletonJob("suspending")
        @Scheduled(cron = "* * * * * *")
        open suspend fun run() {
            runs += Mono.deferContextual { context ->
                ReactiveLocks.fromCallable { Run(CurrentJob.scheduledTime(), context.hasKey("advised"), decorated.get()) }
            }.awaitSingle()
        }
    }
}
