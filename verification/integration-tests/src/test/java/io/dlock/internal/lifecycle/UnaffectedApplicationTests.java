package io.dlock.internal.lifecycle;

import java.lang.management.ManagementFactory;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;

import com.sun.management.ThreadMXBean;
import com.zaxxer.hikari.HikariConfig;
import io.dlock.LockRegistry;
import io.dlock.annotation.SingletonWorker;
import io.dlock.annotation.WithLock;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.autoconfigure.DlockMetricsAutoConfiguration;
import io.dlock.context.CurrentLock;
import io.dlock.testing.RedisServer;
import io.dlock.testing.application.TestApplication;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import org.aspectj.lang.annotation.Aspect;
import org.aspectj.lang.annotation.Before;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.aop.Advisor;
import org.springframework.aop.ClassFilter;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.interceptor.SimpleTraceInterceptor;
import org.springframework.aop.support.ComposablePointcut;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.autoconfigure.aop.AopAutoConfiguration;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.boot.context.event.ApplicationStartedEvent;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Role;
import org.springframework.context.event.ContextRefreshedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.context.event.GenericApplicationListener;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.core.PriorityOrdered;
import org.springframework.core.env.SimpleCommandLinePropertySource;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.scheduling.annotation.EnableScheduling;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNoException;
import static org.awaitility.Awaitility.await;

/**
 * Tests that adding dlock does not affect an application's own beans and tools. Each
 * application also runs without dlock, as a control.
 */
class UnaffectedApplicationTests {

	private static final String WITHOUT_DLOCK = "--dlock.enabled=false";

	private static final String WITH_DLOCK = "--dlock.store=memory";

	@Tag("slow")
	@Tag("oldest")
	@ParameterizedTest
	@CsvSource({ "memory, reactive, true", "redis, servlet, true", "redis, none, false", "jdbc, none, true",
			"jdbc, none, false" })
	void adviceOnEveryBeanAppliesOnlyToBeansThatApplicationsCall(String store, String web, boolean proxyTargetClass) {
		Set<String> controlBeans = new HashSet<>();
		try (RedisServer redis = store.equals("redis") ? RedisServer.start() : null) {
			for (boolean enabled : List.of(false, true)) {
				try (ConfigurableApplicationContext context = TestApplication.builder(AdvisedApplication.class)
					.run("--dlock.enabled=" + enabled, "--dlock.store=" + store, "--server.port=0",
							"--spring.main.web-application-type=" + web, "--spring.autoconfigure.exclude=",
							"--spring.aop.proxy-target-class=" + proxyTargetClass,
							"--spring.data.redis.url=redis://" + ((redis != null) ? redis.address() : "localhost:1"),
							"--management.endpoints.web.exposure.include=*", "--dlock.leader-election.keys=imports")) {
					Set<String> processed = context.getBean(RecordingPostProcessor.class).names;
					if (enabled) {
						assertDlockWorksAndIsAdvised(context);
						processed.removeAll(controlBeans);
						assertThat(processed).isSubsetOf("dlockRegistry", "dlockLockStore", "dlockLockProvider",
								"dlockEndpoint", "dlockEndpointWebExtension");
					}
					else {
						controlBeans.addAll(processed);
					}
				}
			}
		}
	}

	private static void assertDlockWorksAndIsAdvised(ConfigurableApplicationContext context) {
		LockRegistry locks = context.getBean(LockRegistry.class);
		await().ignoreExceptions().until(() -> locks.holder("imports").isPresent());
		context.getBean(Orders.class).assertLocked();
		assertThat(context.getBean(MeterRegistry.class).getMeters())
			.anyMatch((meter) -> meter.getId().getName().startsWith("dlock."));
		assertThat(context.getBean("dlockHealthIndicator").toString()).isNotEmpty();
		for (String name : List.of("dlockRegistry", "dlockEndpoint", "dlockOrders", "redisConnectionFactory")) {
			assertThat(((Advised) context.getBean(name)).getAdvisors())
				.contains(context.getBean("everything", Advisor.class));
		}
	}

	@ParameterizedTest
	@ValueSource(classes = { ContextRefreshedEvent.class, ApplicationStartedEvent.class, AvailabilityChangeEvent.class,
			ApplicationReadyEvent.class })
	void startupListenerCanCloseContext(Class<? extends ApplicationEvent> type) {
		for (String mode : List.of(WITHOUT_DLOCK, WITH_DLOCK)) {
			SpringApplicationBuilder application = TestApplication.builder(DlockAutoConfiguration.class, Importer.class)
				.initializers((context) -> context
					.addApplicationListener(GenericApplicationListener.forEventType(type, (event) -> context.close())));
			assertThatNoException().as(mode)
				.isThrownBy(() -> application.run(mode, "--dlock.leader-election.keys=imports"));
			assertThat(application.context().isClosed()).isTrue();
		}
	}

	/**
	 * Spring generates proxy classes even for synthetic beans, so they cannot be final.
	 */
	@Test
	void aspectOnListenersAllowsAheadOfTimeProcessing() {
		for (String mode : List.of(WITHOUT_DLOCK, WITH_DLOCK)) {
			try (var context = new AnnotationConfigApplicationContext()) {
				context.getEnvironment().getPropertySources().addFirst(new SimpleCommandLinePropertySource(mode));
				context.register(SimpleMeterRegistry.class, ListenerAspect.class, AopAutoConfiguration.class,
						DlockAutoConfiguration.class, DlockMetricsAutoConfiguration.class);
				assertThatNoException().as(mode).isThrownBy(() -> context.refreshForAotProcessing(new RuntimeHints()));
			}
		}
	}

	/** Such a listener may run the application's main loop, and never return. */
	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void electionsAndWorkersStartBeforeEventListenerMethods(boolean lazy) {
		for (String mode : List.of(WITHOUT_DLOCK, WITH_DLOCK)) {
			try (ConfigurableApplicationContext context = TestApplication
				.builder(DlockAutoConfiguration.class, Importer.class, BlockingListener.class)
				.run(mode, "--dlock.leader-election.keys=imports", "--spring.main.lazy-initialization=" + lazy)) {
				assertThat(context.getBean(BlockingListener.class).returned).isTrue();
			}
		}
	}

	/** Inspecting a class allocates memory, which unlike time is independent of load. */
	@Test
	void prototypeClassIsInspectedOnce() {
		long control = bytesAllocatedPerPrototype(WITHOUT_DLOCK);
		assertThat(bytesAllocatedPerPrototype(WITH_DLOCK) - control).isLessThan(2000);
	}

	private static long bytesAllocatedPerPrototype(String mode) {
		try (var context = (GenericApplicationContext) TestApplication.builder(DlockAutoConfiguration.class)
			.run(mode)) {
			context.registerBean("form", HikariConfig.class, () -> new HikariConfig(),
					(definition) -> definition.setScope(BeanDefinition.SCOPE_PROTOTYPE));
			context.getBean("form");
			ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
			long before = threads.getCurrentThreadAllocatedBytes();
			assertThat(before).isPositive();
			int instances = 1000;
			for (int i = 0; i < instances; i++) {
				context.getBean("form");
			}
			return (threads.getCurrentThreadAllocatedBytes() - before) / instances;
		}
	}

	/** JPA is excluded only because it is slow to start. */
	@Configuration(proxyBeanMethods = false)
	@EnableAutoConfiguration(
			excludeName = { "org.springframework.boot.hibernate.autoconfigure.HibernateJpaAutoConfiguration",
					"org.springframework.boot.data.jpa.autoconfigure.DataJpaRepositoriesAutoConfiguration" })
	@EnableScheduling
	@EnableSchedulerLock(defaultLockAtMostFor = "1m")
	static class AdvisedApplication {

		/** Many of Spring Boot's own beans cannot be proxied. */
		@Bean
		@Role(BeanDefinition.ROLE_INFRASTRUCTURE)
		static Advisor everything() {
			ClassFilter classes = (
					type) -> (type.getName().startsWith("io.dlock.") && type != RecordingPostProcessor.class)
							|| RedisConnectionFactory.class.isAssignableFrom(type);
			return new DefaultPointcutAdvisor(new ComposablePointcut(classes), new SimpleTraceInterceptor());
		}

		@Bean
		static RecordingPostProcessor recordingPostProcessor() {
			return new RecordingPostProcessor();
		}

		/** The name must not make this bean one of dlock's. */
		@Bean
		Orders dlockOrders() {
			return new Orders();
		}

	}

	static class RecordingPostProcessor implements BeanPostProcessor, PriorityOrdered {

		private final Set<String> names = ConcurrentHashMap.newKeySet();

		@Override
		public Object postProcessAfterInitialization(Object bean, String name) {
			if (name.contains("dlock") || bean.getClass().getName().startsWith("io.dlock.")) {
				this.names.add(name);
			}
			return bean;
		}

		@Override
		public int getOrder() {
			return 0;
		}

	}

	@Aspect
	static class ListenerAspect {

		@Before("@annotation(org.springframework.context.event.EventListener) || execution(* onApplicationEvent(..))")
		void log() {
		}

	}

	static class Orders {

		@WithLock("orders")
		public void assertLocked() {
			CurrentLock.assertHeld();
		}

	}

	static class Importer {

		@SingletonWorker("importer")
		public void work() throws InterruptedException {
			new CountDownLatch(1).await();
		}

	}

	static class BlockingListener {

		private boolean returned;

		@EventListener
		void onReady(ApplicationReadyEvent event) {
			event.getApplicationContext()
				.getBeanProvider(LockRegistry.class)
				.ifAvailable((locks) -> await()
					.until(() -> locks.holder("imports").isPresent() && locks.holder("importer").isPresent()));
			this.returned = true;
		}

	}

}
