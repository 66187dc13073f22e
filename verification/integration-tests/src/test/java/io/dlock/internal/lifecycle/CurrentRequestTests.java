package io.dlock.internal.lifecycle;

import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;
import java.util.function.Supplier;

import io.dlock.DistributedLock;
import io.dlock.LockLostException;
import io.dlock.test.TestLocks;
import io.dlock.testing.ThreadPerTask;
import io.dlock.testing.application.TestApplication;
import jakarta.servlet.DispatcherType;
import jakarta.servlet.Filter;
import jakarta.servlet.ServletRequestEvent;
import jakarta.servlet.ServletRequestListener;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletRequestWrapper;
import jakarta.servlet.http.HttpServletResponse;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.EnumSource.Mode;

import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.boot.web.servlet.FilterRegistrationBean;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.core.Ordered;
import org.springframework.core.OverridingClassLoader;
import org.springframework.mock.web.MockHttpServletRequest;
import org.springframework.security.config.annotation.web.builders.HttpSecurity;
import org.springframework.security.web.SecurityFilterChain;
import org.springframework.test.util.ReflectionTestUtils;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestClient;
import org.springframework.web.context.annotation.RequestScope;
import org.springframework.web.context.request.RequestAttributes;
import org.springframework.web.context.request.RequestContextHolder;
import org.springframework.web.context.request.ServletRequestAttributes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatNoException;
import static org.awaitility.Awaitility.await;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;

/**
 * Tests for {@link CurrentRequest}, with a server that handles all requests on one
 * thread.
 */
@ExtendWith(OutputCaptureExtension.class)
class CurrentRequestTests {

	private static final Duration LEAK_DELAY = Duration.ofSeconds(5);

	private static final Map<Stage, Runnable> actions = new ConcurrentHashMap<>();

	private static volatile CompletableFuture<Void> outcome;

	private static volatile CountDownLatch requestEnded;

	@AutoClose
	private static final ConfigurableApplicationContext context = TestApplication.builder(Application.class)
		.run("--dlock.store=memory", "--spring.main.web-application-type=servlet", "--server.port=0",
				"--server.tomcat.threads.max=1", "--server.tomcat.threads.min-spare=1");

	private final TestLocks testLocks = context.getBean(TestLocks.class);

	private final String key = UUID.randomUUID().toString();

	private final DistributedLock lock = this.testLocks.registry().obtain(this.key);

	@AfterEach
	void endLeakedLease() {
		if (isHeld()) {
			this.testLocks.expire(this.key);
		}
	}

	@ParameterizedTest
	@EnumSource(mode = Mode.EXCLUDE, names = "CONTROLLER")
	void lockAcquiredInControllerCanBeUnlockedLater(Stage stage, CapturedOutput output) {
		request(Map.of(Stage.CONTROLLER, this.lock::lock, stage, this.lock::unlock));
		assertThat(isHeld()).isFalse();
		assertNoLeakIsLogged(output);
	}

	@ParameterizedTest
	@EnumSource(mode = Mode.EXCLUDE, names = "CONTROLLER")
	void lastUnlockReleasesReentrantLock(Stage stage) {
		request(Map.of(Stage.CONTROLLER, () -> {
			this.lock.lock();
			this.lock.lock();
		}, stage, () -> {
			this.lock.unlock();
			assertThat(isHeld()).isTrue();
			this.lock.unlock();
			assertThat(isHeld()).isFalse();
			assertThatExceptionOfType(IllegalMonitorStateException.class).isThrownBy(this.lock::unlock);
		}));
	}

	@ParameterizedTest
	@EnumSource(names = { "SCOPED_BEAN", "FILTER", "ERROR_DISPATCH" })
	void lockIsReentrantInLaterScopeOfSameRequest(Stage stage) {
		request(Map.of(Stage.CONTROLLER, this.lock::lock, stage, () -> {
			assertThat(this.lock.tryRun(this.lock.currentLease()::assertHeld)).isTrue();
			this.lock.unlock();
		}));
		assertThat(isHeld()).isFalse();
	}

	@Test
	void slowFilterIsNotReportedAsLeak(CapturedOutput output) {
		request(Map.of(Stage.CONTROLLER, this.lock::lock, Stage.FILTER, () -> {
			assertNoLeakIsLogged(output);
			this.lock.unlock();
		}));
		assertThat(isHeld()).isFalse();
	}

	@Test
	void unlockSucceedsAfterLeakHasBeenReported(CapturedOutput output) {
		request(Map.of(Stage.CONTROLLER, this.lock::lock, Stage.LISTENER, () -> {
			this.testLocks.advance(LEAK_DELAY);
			awaitLeak(output, this.key);
			this.lock.unlock();
		}));
		assertThat(isHeld()).isFalse();
	}

	@Test
	void lateUnlockReportsLoss() {
		request(Map.of(Stage.CONTROLLER, this.lock::lock, Stage.LISTENER, () -> {
			this.testLocks.expire(this.key);
			assertThatExceptionOfType(LockLostException.class).isThrownBy(this.lock::unlock);
		}));
	}

	@Test
	void leakedLockIsLoggedAndStaysHeld(CapturedOutput output) {
		request(Map.of(Stage.CONTROLLER, this.lock::lock));
		this.testLocks.advance(LEAK_DELAY);
		awaitLeak(output, this.key);
		assertThat(isHeld()).isTrue();
	}

	@ParameterizedTest
	@EnumSource
	void laterRequestCannotReacquireLeakedLock(Stage stage) {
		request(Map.of(Stage.CONTROLLER, this.lock::lock));
		request(Map.of(stage, () -> assertThat(this.lock.tryLock()).isFalse()));
	}

	@ParameterizedTest
	@EnumSource(names = { "CONTROLLER", "SCOPED_BEAN", "FILTER", "ERROR_DISPATCH" })
	void laterRequestCannotUnlockLeakedLock(Stage stage) {
		request(Map.of(Stage.CONTROLLER, this.lock::lock));
		request(Map.of(stage,
				() -> assertThatExceptionOfType(IllegalMonitorStateException.class).isThrownBy(this.lock::unlock)));
		assertThat(isHeld()).isTrue();
	}

	@Test
	void lockAcquiredInIncludeCanBeUnlockedLater() {
		request(Map.of(Stage.CONTROLLER, () -> {
			actions.put(Stage.CONTROLLER, this.lock::lock);
			ServletRequestAttributes scope = (ServletRequestAttributes) RequestContextHolder.getRequestAttributes();
			assertThatNoException().isThrownBy(() -> scope.getRequest()
				.getRequestDispatcher("/")
				.include(scope.getRequest(), scope.getResponse()));
			this.lock.unlock();
		}));
		assertThat(isHeld()).isFalse();
	}

	@Test
	void threadsThatShareScopeHaveSameIdentity() {
		request(Map.of(Stage.CONTROLLER, () -> {
			RequestAttributes scope = RequestContextHolder.getRequestAttributes();
			Supplier<Object> identity = () -> {
				RequestContextHolder.setRequestAttributes(scope);
				return new CurrentRequest().apply((id) -> {
				});
			};
			assertThat(identity.get()).isNotNull()
				.isEqualTo(CompletableFuture.supplyAsync(identity, ThreadPerTask.EXECUTOR).join());
		}));
	}

	/** A task decorator may pass the scope to a thread that outlives the request. */
	@Test
	void threadWithScopeOfCompletedRequestCanLock() {
		CompletableFuture<RequestAttributes> scope = new CompletableFuture<>();
		request(Map.of(Stage.CONTROLLER, () -> scope.complete(RequestContextHolder.getRequestAttributes())));
		CompletableFuture.runAsync(() -> {
			RequestContextHolder.setRequestAttributes(scope.join());
			this.lock.lock();
			this.lock.unlock();
		}, ThreadPerTask.EXECUTOR).join();
	}

	@Test
	void lockWritesNoRequestAttribute() {
		MockHttpServletRequest request = new MockHttpServletRequest();
		runInScope(request, this.lock::lock);
		runInScope(new HttpServletRequestWrapper(request), this.lock::unlock);
		assertThat(Collections.list(request.getAttributeNames())).isEmpty();
	}

	@Test
	void scopeOfWorkerCanOutliveRequest() {
		MockHttpServletRequest request = new MockHttpServletRequest();
		assertThatNoException().isThrownBy(() -> runInScope(request, () -> {
			this.lock.lock();
			request.close();
			this.lock.unlock();
		}));
	}

	@Test
	void requestWithoutIdCannotReacquireLeakedLock() {
		runInScope(new MockHttpServletRequest(), this.lock::lock);
		runInScope(new MockHttpServletRequest(), () -> assertThat(this.lock.tryLock()).isFalse());
	}

	@Test
	void recycledRequestCannotReacquireLeakedLock() {
		HttpServletRequest request = mock();
		given(request.getRequestId()).willReturn("1");
		runInScope(request, this.lock::lock);
		given(request.getRequestId()).willReturn("2");
		runInScope(request, () -> assertThat(this.lock.tryLock()).isFalse());
	}

	/** Tomcat and Jetty do not reveal the ID of a request that they have recycled. */
	@Test
	void workerThatOutlivesRequestCanUnlockInAnotherScope() {
		HttpServletRequest request = mock();
		given(request.getRequestId()).willThrow(IllegalStateException.class);
		runInScope(request, this.lock::lock);
		runInScope(request, this.lock::unlock);
		assertThat(isHeld()).isFalse();
	}

	@Test
	void requestOfServlet5ContainerCanLock() {
		HttpServletRequest request = mock();
		given(request.getRequestId()).willThrow(NoSuchMethodError.class);
		runInScope(request, this.lock::lock);
		runInScope(request, this.lock::unlock);
		assertThat(isHeld()).isFalse();
	}

	/** A RequestContextListener can leave such a scope on a container thread. */
	@Test
	void completedScopeHasNoIdentity() {
		runInScope(new MockHttpServletRequest(), () -> {
			((ServletRequestAttributes) RequestContextHolder.getRequestAttributes()).requestCompleted();
			assertThat(new CurrentRequest().apply((id) -> {
			})).isNull();
		});
	}

	@Test
	void customScopeIsIdentifiedWithoutServletApi() throws Exception {
		ClassLoader loader = new OverridingClassLoader(new FilteredClassLoader("jakarta.servlet")) {

			@Override
			protected boolean isEligibleForOverriding(String name) {
				return name.startsWith(CurrentRequest.class.getName())
						|| name.equals(ServletRequestAttributes.class.getName());
			}

		};
		Object resolver = loader.loadClass(CurrentRequest.class.getName()).getConstructor().newInstance();
		Consumer<Object> callback = mock();
		RequestContextHolder.setRequestAttributes(mock());
		try {
			assertThat(ReflectionTestUtils.<Object>invokeMethod(resolver, "apply", callback)).isNotNull();
		}
		finally {
			RequestContextHolder.resetRequestAttributes();
		}
	}

	/** Completes the scope while it is still current, as some task decorators do. */
	private static void runInScope(HttpServletRequest request, Runnable action) {
		ServletRequestAttributes scope = new ServletRequestAttributes(request);
		RequestContextHolder.setRequestAttributes(scope);
		try {
			action.run();
			scope.requestCompleted();
		}
		finally {
			RequestContextHolder.resetRequestAttributes();
		}
	}

	private boolean isHeld() {
		return this.testLocks.registry().holder(this.key).isPresent();
	}

	/** Waits briefly, because leaks are logged asynchronously. */
	private void assertNoLeakIsLogged(CapturedOutput output) {
		this.testLocks.advance(LEAK_DELAY);
		await().pollDelay(Duration.ofMillis(50)).untilAsserted(() -> assertThat(output).doesNotContain(this.key));
	}

	private static void awaitLeak(CapturedOutput output, String key) {
		await().until(() -> output.getOut().contains("Leak detected: the exclusive lock of '" + key + "'"));
	}

	/** Sends a request that runs the given actions, and waits until it has ended. */
	private static void request(Map<Stage, Runnable> script) {
		actions.clear();
		actions.putAll(script);
		outcome = new CompletableFuture<>();
		requestEnded = new CountDownLatch(1);
		RestClient.create()
			.get()
			.uri("http://localhost:" + context.getEnvironment().getProperty("local.server.port"))
			.exchange((request, response) -> response.getStatusCode());
		await().until(() -> requestEnded.getCount() == 0);
		assertThatNoException().isThrownBy(() -> outcome.getNow(null));
		assertThat(actions).as("actions that did not run").isEmpty();
	}

	/** The parts of a request, in the order in which they run. */
	enum Stage {

		CONTROLLER, SCOPED_BEAN, FILTER, OUTERMOST_FILTER, ERROR_DISPATCH, LISTENER;

		void run() {
			try {
				Objects.requireNonNullElse(actions.remove(this), () -> {
				}).run();
			}
			catch (Throwable ex) {
				outcome.completeExceptionally(ex);
			}
		}

	}

	@EnableAutoConfiguration
	@Import(Endpoint.class)
	static class Application {

		@Bean
		SecurityFilterChain permitAll(HttpSecurity http) throws Exception {
			return http.build();
		}

		@Bean
		@RequestScope
		ScopedBean scopedBean() {
			return new ScopedBean();
		}

		@Bean
		Filter filter() {
			return runningAfterChain(Stage.FILTER);
		}

		@Bean
		FilterRegistrationBean<Filter> outermostFilter() {
			FilterRegistrationBean<Filter> registration = new FilterRegistrationBean<>(
					runningAfterChain(Stage.OUTERMOST_FILTER));
			registration.setOrder(Ordered.HIGHEST_PRECEDENCE);
			return registration;
		}

		@Bean
		FilterRegistrationBean<Filter> errorFilter() {
			FilterRegistrationBean<Filter> registration = new FilterRegistrationBean<>(
					runningAfterChain(Stage.ERROR_DISPATCH));
			registration.setDispatcherTypes(DispatcherType.ERROR);
			return registration;
		}

		private static Filter runningAfterChain(Stage stage) {
			return (request, response, chain) -> {
				chain.doFilter(request, response);
				stage.run();
			};
		}

		@Bean
		ServletRequestListener listener() {
			return new ServletRequestListener() {

				@Override
				public void requestDestroyed(ServletRequestEvent event) {
					Stage.LISTENER.run();
					requestEnded.countDown();
				}

			};
		}

	}

	@RestController
	static class Endpoint {

		@Autowired
		private ScopedBean bean;

		@GetMapping("/")
		void handle(HttpServletResponse response) throws IOException {
			Stage.CONTROLLER.run();
			this.bean.use(); // Registers its destruction callback after dlock's.
			response.sendError(HttpServletResponse.SC_CONFLICT);
		}

	}

	static class ScopedBean implements DisposableBean {

		void use() {
		}

		@Override
		public void destroy() {
			Stage.SCOPED_BEAN.run();
		}

	}

}
