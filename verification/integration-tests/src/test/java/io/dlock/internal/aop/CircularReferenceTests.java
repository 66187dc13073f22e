package io.dlock.internal.aop;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;

import io.dlock.LockRegistry;
import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.context.CurrentLock;
import jakarta.annotation.PostConstruct;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

import org.springframework.aop.framework.autoproxy.BeanNameAutoProxyCreator;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.event.EventListener;
import org.springframework.core.Ordered;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.config.ScheduledTaskHolder;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronizationManager;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for annotated beans that depend on each other or on themselves. The cycles must
 * exist at startup, when Spring ignores its own exception about an unproxied reference.
 */
@Tag("slow")
class CircularReferenceTests {

	private final Journal journal = new Journal();

	private final ApplicationContextRunner runner = new ApplicationContextRunner().withAllowCircularReferences(true)
		.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class))
		.withPropertyValues("dlock.store=memory")
		.withBean(Journal.class, () -> this.journal)
		.withUserConfiguration(Scheduling.class);

	static Stream<Arguments> cycles() {
		return Stream.of(Cycle.values())
			.flatMap((cycle) -> Stream.of(NoProxies.class, InterfaceProxies.class, ClassProxies.class)
				.map((proxies) -> Arguments.of(cycle, proxies)));
	}

	@ParameterizedTest
	@MethodSource("cycles")
	void methodsHaveTheirLockHoweverTheyAreCalled(Cycle cycle, Class<?> proxies) {
		boolean transactional = proxies != NoProxies.class;
		with(cycle).withUserConfiguration(proxies).run((context) -> {
			Work injected = context.getBean("work", Work.class).injected();
			assertThat(this.journal.beans).hasSize(1);
			assertThat(injected).isSameAs(context.getBean("work"));
			assertThat(injected.locked()).isEqualTo("locked");
			assertThat(injected.job()).isEqualTo("job");
			assertThat(injected.isPermitTaken()).isTrue();
			assertThat(injected.isInTransaction()).isEqualTo(transactional);

			context.publishEvent(new OrderEvent());
			assertThat(this.journal.listeners).containsExactlyInAnyOrder("annotated", "implemented");

			assertThat(context.getBean(ScheduledTaskHolder.class).getScheduledTasks()).hasSize(1);
			await().until(() -> !this.journal.executions.isEmpty());
			assertThat(this.journal.executions).containsExactly("scheduled, in transaction: " + transactional);
		});
	}

	private ApplicationContextRunner with(Cycle cycle) {
		return switch (cycle) {
			case SELF_INJECTION -> this.runner.withBean("work", SelfInjected.class);
			case CONFIGURATION_CLASS -> this.runner.withBean("work", SelfInjectedConfiguration.class);
			case LOOKUP -> this.runner.withBean("work", SelfLookup.class);
			case BEFORE_PARTNER -> this.runner.withBean("work", WithPartner.class).withBean(Partner.class);
			case AFTER_PARTNER -> this.runner.withBean(Partner.class).withBean("work", WithPartner.class);
		};
	}

	@Test
	void threadOfAsyncMethodAcquiresLock() {
		this.runner.withUserConfiguration(Asynchronous.class).withBean(AsyncWork.class).run((context) -> {
			AsyncWork injected = context.getBean(AsyncWork.class).injected();
			assertThat(injected.work()).succeedsWithin(Duration.ofMinutes(1)).isNotSameAs(Thread.currentThread());
			assertThat(this.journal.beans).hasSize(1);
		});
	}

	/** The lock cannot be added to a frozen proxy, so there are two nested ones. */
	@Test
	void beanWithFrozenProxyIsCreatedOnce() {
		with(Cycle.SELF_INJECTION).withUserConfiguration(FrozenProxies.class).run((context) -> {
			assertThat(context.getBean(Work.class).injected().locked()).isEqualTo("locked");
			assertThat(this.journal.beans).hasSize(1);
		});
	}

	@Test
	void listenerWhoseClassIsNotDeclaredRunsOnceUnderItsLock() {
		this.runner.withBean("work", Object.class, SelfLookup::new).run((context) -> {
			context.publishEvent(new OrderEvent());
			assertThat(this.journal.listeners).containsExactlyInAnyOrder("annotated", "implemented");
		});
	}

	enum Cycle {

		SELF_INJECTION, CONFIGURATION_CLASS, LOOKUP, BEFORE_PARTNER, AFTER_PARTNER

	}

	static class Journal {

		final List<Object> beans = new CopyOnWriteArrayList<>();

		final List<String> listeners = new CopyOnWriteArrayList<>();

		final List<String> executions = new CopyOnWriteArrayList<>();

	}

	static class OrderEvent extends ApplicationEvent {

		OrderEvent() {
			super("test");
		}

	}

	interface Work extends ApplicationListener<OrderEvent> {

		Work injected();

		String locked();

		String job();

		boolean isPermitTaken();

		boolean isInTransaction();

		void scheduled();

		void onOrder(OrderEvent event);

	}

	abstract static class AbstractWork implements Work {

		@Autowired
		private Journal journal;

		@Autowired
		private LockRegistry locks;

		@PostConstruct
		void recordCreation() {
			this.journal.beans.add(this);
		}

		@Override
		@WithLock("locked")
		public String locked() {
			return CurrentLock.lease().key();
		}

		@Override
		@SingletonJob("job")
		public String job() {
			return CurrentLock.lease().key();
		}

		@Override
		@WithPermit(key = "provider", permits = "1")
		public boolean isPermitTaken() {
			return this.locks.obtainSemaphore("provider", 1).tryAcquire().isEmpty();
		}

		@Override
		@Transactional
		@WithLock("transaction")
		public boolean isInTransaction() {
			CurrentLock.assertHeld();
			return TransactionSynchronizationManager.isActualTransactionActive();
		}

		@Override
		@Transactional
		@Scheduled(fixedDelayString = "PT1H")
		@SingletonJob("scheduled")
		public void scheduled() {
			this.journal.executions.add(CurrentLock.lease().key() + ", in transaction: "
					+ TransactionSynchronizationManager.isActualTransactionActive());
		}

		@Override
		@EventListener
		@WithLock("annotated")
		public void onOrder(OrderEvent event) {
			this.journal.listeners.add(CurrentLock.lease().key());
		}

		@Override
		@WithLock("implemented")
		public void onApplicationEvent(OrderEvent event) {
			this.journal.listeners.add(CurrentLock.lease().key());
		}

	}

	static class SelfInjected extends AbstractWork {

		@Autowired
		@Qualifier("work")
		private Work self;

		@Override
		public Work injected() {
			return this.self;
		}

	}

	@Configuration
	static class SelfInjectedConfiguration extends SelfInjected {

	}

	static class SelfLookup extends AbstractWork {

		@Autowired
		private BeanFactory beans;

		private Work self;

		@PostConstruct
		void lookUpSelf() {
			this.self = this.beans.getBean("work", Work.class);
			assertThat(this.self.locked()).isEqualTo("locked");
		}

		@Override
		public Work injected() {
			return this.self;
		}

	}

	static class WithPartner extends AbstractWork {

		@Autowired
		private Partner partner;

		@Override
		public Work injected() {
			return this.partner.work();
		}

	}

	static class Partner {

		@Autowired
		private Work work;

		@WithLock("partner")
		Work work() {
			CurrentLock.assertHeld();
			return this.work;
		}

	}

	static class AsyncWork {

		@Autowired
		private AsyncWork self;

		AsyncWork(Journal journal) {
			journal.beans.add(this);
		}

		AsyncWork injected() {
			return this.self;
		}

		@Async
		@WithLock("async")
		CompletableFuture<Thread> work() {
			CurrentLock.assertHeld();
			return CompletableFuture.completedFuture(Thread.currentThread());
		}

	}

	@Configuration(proxyBeanMethods = false)
	@EnableAsync
	static class Asynchronous {

	}

	@Configuration(proxyBeanMethods = false)
	@EnableScheduling
	static class Scheduling {

	}

	@Configuration(proxyBeanMethods = false)
	static class NoProxies {

	}

	@Configuration(proxyBeanMethods = false)
	@EnableTransactionManagement
	static class InterfaceProxies {

		@Bean
		PlatformTransactionManager transactionManager() {
			return new JdbcTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:circular"));
		}

	}

	@Configuration(proxyBeanMethods = false)
	@EnableTransactionManagement(proxyTargetClass = true)
	static class ClassProxies extends InterfaceProxies {

	}

	@Configuration(proxyBeanMethods = false)
	static class FrozenProxies {

		@Bean
		static BeanNameAutoProxyCreator proxyCreator() {
			BeanNameAutoProxyCreator creator = new BeanNameAutoProxyCreator();
			creator.setBeanNames("work");
			creator.setProxyTargetClass(true);
			creator.setFrozen(true);
			creator.setOrder(Ordered.HIGHEST_PRECEDENCE);
			return creator;
		}

	}

}
