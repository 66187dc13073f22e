package io.dlock.internal.diagnostics;

import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import io.dlock.DistributedLock;
import io.dlock.DistributedSemaphore;
import io.dlock.LockRegistry;
import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.SingletonWorker;
import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import io.dlock.event.LockAcquiredEvent;
import io.dlock.event.LockEvent;
import io.dlock.event.LockFailedEvent;
import io.dlock.event.LockListeningEvent;
import io.dlock.event.LockLostEvent;
import io.dlock.event.LockReleasedEvent;
import io.dlock.internal.job.scheduling.JobSchedulingConfigurer;
import io.dlock.internal.lifecycle.ApplicationBeans;
import io.dlock.internal.lifecycle.LockEngine;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.event.ApplicationListenerMethodAdapter;
import org.springframework.context.event.ContextRefreshedEvent;
import org.springframework.context.event.GenericApplicationListener;
import org.springframework.context.support.AbstractApplicationContext;
import org.springframework.core.ResolvableType;
import org.springframework.scheduling.annotation.ScheduledAnnotationBeanPostProcessor;
import org.springframework.util.ClassUtils;

/**
 * Logs hints about configurations that are valid but probably not what was intended.
 */
public class StartupHints implements ApplicationListener<ContextRefreshedEvent> {

	private static final Logger logger = LoggerFactory.getLogger(StartupHints.class);

	private static final List<String> REDIS_PROPERTIES = List.of("dlock.url", "dlock.host", "dlock.port",
			"dlock.database", "dlock.username", "dlock.password", "dlock.connect-timeout", "dlock.sentinel.master",
			"dlock.sentinel.nodes", "dlock.sentinel.username", "dlock.sentinel.password", "dlock.cluster.nodes",
			"dlock.ssl.enabled", "dlock.ssl.bundle", "dlock.replicas.min-acks", "dlock.replicas.ack-timeout");

	/** Excludes dlock.jdbc.initialize-schema, which also applies to the fence table. */
	private static final List<String> JDBC_PROPERTIES = List.of("dlock.jdbc.data-source", "dlock.jdbc.table-prefix",
			"dlock.jdbc.connection-lifetime");

	private static final List<Class<?>> EVENT_TYPES = List.of(LockAcquiredEvent.class, LockReleasedEvent.class,
			LockFailedEvent.class, LockListeningEvent.class, LockLostEvent.class);

	private final ConfigurableApplicationContext context;

	private final ApplicationBeans beans;

	private final List<String> electionKeys;

	private final boolean workersEnabled;

	public StartupHints(ConfigurableApplicationContext context, List<String> electionKeys, boolean workersEnabled) {
		this.context = context;
		this.beans = new ApplicationBeans(context.getBeanFactory());
		this.electionKeys = electionKeys;
		this.workersEnabled = workersEnabled;
	}

	@Override
	public void onApplicationEvent(ContextRefreshedEvent event) {
		if (this.context.isClosed()) {
			return; // An earlier listener has closed it.
		}
		if (!this.context.equals(event.getApplicationContext())) {
			if (event.getApplicationContext() instanceof ConfigurableApplicationContext child && !child.isClosed()) {
				reportChildContext(child);
			}
			return;
		}
		// An @EventListener method fails if an earlier listener has closed the context.
		this.context.addApplicationListener(
				GenericApplicationListener.forEventType(ApplicationReadyEvent.class, this::onReady));
		// Each of these beans exists only with one of dlock's own stores.
		if (this.context.containsLocalBean("dlockLockDatabase")) {
			reportIgnoredProperties(REDIS_PROPERTIES, "the database", "redis");
		}
		if (this.context.containsLocalBean("dlockConnectionFactoryPrerequisite")) {
			reportIgnoredProperties(JDBC_PROPERTIES, "Redis", "jdbc");
		}
		reportSharedBean("dlockRedisConnectionFactory",
				"store its own data on the lock server, regardless of spring.data.redis.*");
		reportSharedBean("dlockClientResources",
				"use it for its own Redis client, without Spring Boot's customizations");
	}

	/** Spring Boot's bean of the same type backs off for an ordinary bean. */
	private void reportSharedBean(String name, String consequence) {
		ConfigurableListableBeanFactory beanFactory = this.context.getBeanFactory();
		if (beanFactory.containsBeanDefinition(name)
				&& beanFactory.getBeanDefinition(name) instanceof AbstractBeanDefinition definition
				&& definition.isAutowireCandidate() && definition.isDefaultCandidate()) {
			logger.warn("Bean '{}' is an autowire candidate, so the application may {}."
					+ " Declare it with @Bean(autowireCandidate = false)", name, consequence);
		}
	}

	/** A child that shares this context's registry has no events or elections. */
	private void reportChildContext(ConfigurableApplicationContext child) {
		if (child.getBeanNamesForType(LockEngine.class, false, false).length > 0) {
			return;
		}
		if (hasLockEventListener(child)) {
			logger.warn(
					"Child context '{}' will not receive lock events, because they are published in the context that"
							+ " owns the LockRegistry. Move its lock event listeners to context '{}'",
					child.getId(), this.context.getId());
		}
		List<String> ignoredKeys = Binder.get(child.getEnvironment())
			.bind("dlock.leader-election.keys", Bindable.listOf(String.class))
			.orElse(List.of())
			.stream()
			.filter((key) -> !this.electionKeys.contains(key))
			.toList();
		if (!ignoredKeys.isEmpty()) {
			logger.warn(
					"Child context '{}' ignores dlock.leader-election.keys {}, because only the context that owns the"
							+ " LockRegistry joins elections. Set the property in context '{}'",
					child.getId(), ignoredKeys, this.context.getId());
		}
	}

	private void reportIgnoredProperties(List<String> names, String store, String otherStore) {
		Binder binder = Binder.get(this.context.getEnvironment());
		List<String> ignored = names.stream()
			.filter((name) -> !binder.bind(name, Bindable.listOf(String.class)).orElse(List.of()).isEmpty())
			.toList();
		if (!ignored.isEmpty()) {
			logger.warn(
					"These properties have no effect because locks are stored in {}: {}. Remove them, or set dlock.store to {}",
					store, String.join(", ", ignored), otherStore);
		}
	}

	private void onReady(ApplicationReadyEvent event) {
		if (!this.context.equals(event.getApplicationContext()) || this.context.isClosed()) {
			return;
		}
		boolean candidate = this.context.getBean(LockEngine.class).registry().hasLeaderships()
				|| !this.electionKeys.isEmpty();
		if (!candidate && hasLockEventListener(this.context) && !appearsToUseLocks()) {
			logger
				.info("The application listens for lock events, but nothing appears to acquire a lock, so none will be published."
						+ " To elect a leader, set dlock.leader-election.keys. Otherwise, use LockRegistry or one of dlock's annotations");
		}
		reportScheduledLocks();
		if (exitsAfterStartup() && (candidate || hasWorkers())) {
			logger
				.info("The application has leader elections or singleton workers, but no web server or other non-daemon thread,"
						+ " so it will exit as soon as its main method returns. Set spring.main.keep-alive=true to keep it running");
		}
	}

	/** If the application has jobs, {@code JobPoller} logs this hint instead. */
	private void reportScheduledLocks() {
		var scheduling = this.context.getBeanProvider(ScheduledAnnotationBeanPostProcessor.class).getIfUnique();
		if (scheduling == null || this.context.getBean(JobSchedulingConfigurer.class).isEnabled()) {
			return;
		}
		// A disabled schedule has no task.
		Set<String> names = this.beans.scheduledMethodsWithLock()
			.filter((method) -> scheduling.getScheduledTasks()
				.stream()
				.anyMatch((task) -> task.toString().endsWith("." + method.getName())))
			.map(ClassUtils::getQualifiedMethodName)
			.collect(Collectors.toCollection(TreeSet::new));
		if (!names.isEmpty()) {
			logger.info("These @Scheduled methods have no @SingletonJob, so they run on every instance: {}",
					String.join(", ", names));
		}
	}

	private static boolean hasLockEventListener(ConfigurableApplicationContext context) {
		ConfigurableListableBeanFactory beanFactory = context.getBeanFactory();
		if (new ApplicationBeans(beanFactory).names().anyMatch((name) -> isLockEventListener(beanFactory, name))) {
			return true;
		}
		return context instanceof AbstractApplicationContext listeners && listeners.getApplicationListeners()
			.stream()
			.anyMatch((listener) -> listener instanceof ApplicationListenerMethodAdapter method
					&& EVENT_TYPES.stream().map(ResolvableType::forClass).anyMatch(method::supportsEventType)
					&& !method.supportsEventType(ResolvableType.forClass(ApplicationEvent.class)));
	}

	private static boolean isLockEventListener(ConfigurableListableBeanFactory beanFactory, String name) {
		if (!beanFactory.containsBeanDefinition(name)) {
			return false;
		}
		// Only the definition knows the event type of a lambda.
		ResolvableType type = beanFactory.getMergedBeanDefinition(name).getResolvableType();
		return LockEvent.class.isAssignableFrom(type.as(ApplicationListener.class).getGeneric().toClass());
	}

	private boolean appearsToUseLocks() {
		return this.beans
			.usesType((type) -> type == LockRegistry.class || type == DistributedLock.class
					|| type == DistributedSemaphore.class || type.getName().startsWith("net.javacrumbs.shedlock."))
				|| !this.beans.methodsAnnotatedWith(WithLock.class.getName(), WithPermit.class.getName(),
						SingletonJob.class.getName(), SingletonWorker.class.getName(), ApplicationBeans.SCHEDULER_LOCK)
					.isEmpty();
	}

	private boolean hasWorkers() {
		return this.workersEnabled && !this.beans.methodsAnnotatedWith(SingletonWorker.class.getName()).isEmpty();
	}

	/**
	 * dlock's threads are daemon threads. A servlet context is kept alive by its
	 * container or test.
	 */
	private boolean exitsAfterStartup() {
		return this.context.getBeanFactory().getRegisteredScope("request") == null
				&& liveThreads().allMatch((thread) -> thread.isDaemon() || thread.equals(Thread.currentThread()));
	}

	private static Stream<Thread> liveThreads() {
		ThreadGroup root = Thread.currentThread().getThreadGroup();
		while (root.getParent() != null) {
			root = root.getParent();
		}
		Thread[] threads = new Thread[2 * root.activeCount()];
		return Arrays.stream(threads, 0, root.enumerate(threads));
	}

}
