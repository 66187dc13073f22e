package io.dlock.autoconfigure;

import java.time.Duration;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;

import javax.sql.DataSource;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LeaseDescription;
import io.dlock.LockRegistry;
import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.SingletonWorker;
import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import io.dlock.context.CurrentLock;
import io.dlock.internal.actuate.DlockEndpoint;
import io.dlock.internal.lifecycle.LockEngine;
import io.dlock.internal.testsupport.InMemoryLocks;
import io.dlock.reactive.ReactiveLocks;
import io.dlock.testing.application.TestApplication;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.actuate.autoconfigure.endpoint.EndpointAutoConfiguration;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.jdbc.DataSourceBuilder;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Primary;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.TestPropertySource;
import org.springframework.test.context.bean.override.mockito.MockitoBean;
import org.springframework.test.context.bean.override.mockito.MockitoSpyBean;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.mockito.AdditionalAnswers.delegatesTo;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.verify;
import static org.mockito.Mockito.verifyNoInteractions;

/**
 * Tests for applications that decorate, replace or mock the {@link LockRegistry} bean.
 */
class ReplacedRegistryTests {

	@ParameterizedTest
	@ValueSource(classes = { PrimaryDecorator.class, PlainDecorator.class, WrappingPostProcessor.class,
			InterfaceProxy.class, ClassProxy.class })
	void decoratorAffectsOnlyApplicationCode(Class<?> decorator) {
		for (boolean lazy : new boolean[] { false, true }) {
			Client client;
			try (ConfigurableApplicationContext context = builder(decorator, Client.class).lazyInitialization(lazy)
				.run()) {
				client = context.getBean(Client.class);
				assertThat(client.locks).isNotSameAs(context.getBean(LockEngine.class).registry());
				assertEngineIsUsed(context);
			}
			assertThat(client.lockedOnDestruction).isTrue();
		}
	}

	@Test
	void ownRegistryAffectsOnlyApplicationCodeInParentAndChild() {
		try (ConfigurableApplicationContext parent = builder(OwnRegistry.class).run();
				ConfigurableApplicationContext child = TestApplication
					.builder(TestApplication.Application.class, Work.class)
					.parent(parent)
					.run("--dlock.store=memory", "--dlock.workers.enabled=false")) {
			assertEngineIsUsed(parent);
			assertThat(child.getBean(Work.class).locked()).isEqualTo("locked");
			assertThat(child.getBean(LockRegistry.class)).isSameAs(parent.getBean("ownRegistry"));
			verifyNoInteractions(parent.getBean("ownRegistry"));
		}
	}

	@Test
	void reactiveLocksAcceptDecoratedLock() throws Exception {
		try (InMemoryLocks locks = new InMemoryLocks()) {
			Lease lease = mock(Lease.class, delegatesTo(locks.registry().obtain("a").acquire()));
			DistributedLock lock = mock();
			given(lock.key()).willReturn("a");
			given(lock.tryAcquireAsync(any())).willReturn(CompletableFuture.completedFuture(Optional.of(lease)));
			Mono<String> work = ReactiveLocks.withLock(lock, Duration.ZERO, Mono.just("done"));
			assertThat(work.block(Duration.ofMinutes(1))).isEqualTo("done");
			assertThat(locks.registry().leases()).isEmpty();
		}
	}

	private static SpringApplicationBuilder builder(Class<?>... sources) {
		return TestApplication.builder(sources)
			.sources(Application.class)
			.properties("dlock.store=memory", "dlock.leader-election.keys=leader", "spring.jmx.enabled=true",
					"management.endpoints.jmx.exposure.include=dlock");
	}

	private static void assertEngineIsUsed(ApplicationContext context) {
		Work work = context.getBean(Work.class);
		assertThat(work.locked()).isEqualTo("locked");
		assertThat(work.limited()).isEqualTo("limited");
		assertThat(work.job()).contains("job");
		LockRegistry engine = context.getBean(LockEngine.class).registry();
		await().untilAsserted(() -> {
			assertThat(engine.leases()).extracting(LeaseDescription::key).containsExactlyInAnyOrder("leader", "worker");
			assertThat(context.getBean(DlockEndpoint.class).instance().heldLocks()).hasSize(2);
		});
		assertThat(context.getBean("dlockHealthIndicator", HealthIndicator.class).health().getStatus().getCode())
			.isEqualTo("UP");
	}

	@SpringBootTest(classes = Application.class,
			properties = { "dlock.leader-election.keys=leader", "management.endpoints.web.exposure.include=dlock" })
	@DirtiesContext
	abstract static class BeanOverride {

		@Autowired
		ApplicationContext context;

	}

	abstract static class Mocked extends BeanOverride {

		@MockitoBean
		LockRegistry locks;

		@Test
		void mockAffectsOnlyApplicationCode() {
			assertThat(this.context.getBean(LockRegistry.class)).isSameAs(this.locks);
			assertEngineIsUsed(this.context);
			verifyNoInteractions(this.locks);
		}

	}

	abstract static class Spied extends BeanOverride {

		@MockitoSpyBean
		LockRegistry locks;

		@Test
		void spySeesOnlyApplicationCodeAndSharesLocksWithEngine() {
			assertEngineIsUsed(this.context);
			verifyNoInteractions(this.locks);
			Work work = this.context.getBean(Work.class);
			assertThat(this.locks.obtain("locked").call(work::locked)).isEqualTo("locked");
			verify(this.locks).obtain("locked");
		}

	}

	@Nested
	@TestPropertySource(properties = "dlock.store=memory")
	class MockWithMemoryStore extends Mocked {

	}

	@Nested
	@TestPropertySource(properties = "dlock.store=memory")
	class SpyWithMemoryStore extends Spied {

	}

	@Nested
	@TestPropertySource(properties = "dlock.store=jdbc")
	@Import(Database.class)
	class MockWithJdbcStore extends Mocked {

	}

	@Nested
	@TestPropertySource(properties = "dlock.store=jdbc")
	@Import(Database.class)
	class SpyWithJdbcStore extends Spied {

	}

	@Configuration(proxyBeanMethods = false)
	@ImportAutoConfiguration({ DlockAutoConfiguration.class, DlockHealthAutoConfiguration.class,
			DlockEndpointAutoConfiguration.class, EndpointAutoConfiguration.class })
	@Import(Work.class)
	static class Application {

	}

	static class Database {

		@Bean
		DataSource dataSource() {
			return DataSourceBuilder.create().url("jdbc:h2:mem:" + UUID.randomUUID()).build();
		}

	}

	static class PrimaryDecorator {

		@Bean
		@Primary
		LockRegistry decorated(LockRegistry delegate) {
			return mock(LockRegistry.class, delegatesTo(delegate));
		}

	}

	static class PlainDecorator {

		@Bean
		LockRegistry decorated(LockRegistry delegate) {
			return mock(LockRegistry.class, delegatesTo(delegate));
		}

	}

	static class OwnRegistry {

		@Bean
		LockRegistry ownRegistry() {
			return mock();
		}

	}

	static class WrappingPostProcessor implements BeanPostProcessor {

		@Override
		public Object postProcessAfterInitialization(Object bean, String name) {
			return (bean instanceof LockRegistry) ? wrap(bean) : bean;
		}

		Object wrap(Object registry) {
			return mock(LockRegistry.class, delegatesTo(registry));
		}

	}

	static class InterfaceProxy extends WrappingPostProcessor {

		@Override
		Object wrap(Object registry) {
			return new ProxyFactory(registry).getProxy();
		}

	}

	static class ClassProxy extends WrappingPostProcessor {

		@Override
		Object wrap(Object registry) {
			ProxyFactory factory = new ProxyFactory(registry);
			factory.setProxyTargetClass(true);
			return factory.getProxy();
		}

	}

	static class Client implements DisposableBean {

		private final LockRegistry locks;

		private boolean lockedOnDestruction;

		Client(LockRegistry locks) {
			this.locks = locks;
		}

		@Override
		public void destroy() {
			this.lockedOnDestruction = this.locks.obtain("destroy").call(() -> true);
		}

	}

	static class Work {

		@WithLock("locked")
		String locked() {
			return CurrentLock.lease().key();
		}

		@WithPermit(key = "limited", permits = "2")
		String limited() {
			return "limited";
		}

		@SingletonJob("job")
		Optional<String> job() {
			return Optional.of(CurrentLock.lease().key());
		}

		@SingletonWorker("worker")
		void work() throws InterruptedException {
			new CountDownLatch(1).await();
		}

	}

}
