package io.dlock.internal.aop;

import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.reflect.Method;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.Properties;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

import io.dlock.Lease;
import io.dlock.LeaseGroup;
import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.SingletonWorker;
import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import io.dlock.internal.aop.otherpackage.InheritedJobs;
import io.dlock.internal.job.JobTestContext;
import io.dlock.internal.job.execution.ExecutionClaimer;
import io.dlock.internal.job.execution.JobInterceptor;
import io.dlock.internal.reactive.ReactorAdvice;
import io.grpc.stub.StreamObserver;
import io.micrometer.observation.ObservationRegistry;
import jakarta.annotation.PreDestroy;
import kotlin.Metadata;
import kotlin.coroutines.Continuation;
import kotlin.sequences.Sequence;
import kotlinx.coroutines.flow.Flow;
import org.assertj.core.api.Assertions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

import org.springframework.beans.factory.BeanCreationException;
import org.springframework.boot.env.RandomValuePropertySource;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AdviceMode;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.support.PropertySourcesPlaceholderConfigurer;
import org.springframework.context.support.StaticApplicationContext;
import org.springframework.core.ResolvableType;
import org.springframework.data.domain.Page;
import org.springframework.data.util.Streamable;
import org.springframework.http.HttpEntity;
import org.springframework.http.ResponseEntity;
import org.springframework.resilience.annotation.Retryable;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.web.context.request.async.DeferredResult;
import org.springframework.web.servlet.mvc.method.annotation.StreamingResponseBody;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.assertThatNoException;

/**
 * Tests for {@link LockedMethodValidator} and the {@link LockAnnotationParser}s, which
 * fail startup if an annotation cannot work.
 */
class InvalidAnnotationTests {

	private static final String RETRYABLE = "@Retryable would retry the job outside its schedule";

	private static final String WORKER_SIGNATURE = "A worker must have no parameters and return void";

	@ParameterizedTest
	@ValueSource(classes = { PrivateJob.class, StaticJob.class, FinalJob.class, PackagePrivateElsewhere.class })
	void startupWhenMethodCannotBeInterceptedFails(Class<?> type) {
		assertRejected(type, type.getAnnotation(Reason.class).value());
	}

	@ParameterizedTest
	@ValueSource(classes = { WovenLock.class, WovenPermit.class, WovenJob.class })
	void startupWhenVoidMethodIsAsyncInAspectJModeFails(Class<?> type) {
		assertThatExceptionOfType(BeanCreationException.class).isThrownBy(() -> start(type).close())
			.withMessageContainingAll(type.getSimpleName() + ".work", "CompletableFuture", "proxy mode");
	}

	@ParameterizedTest
	@ValueSource(classes = { WovenFuture.class, ProxiedAsync.class })
	void startupWhenLockCoversAsyncWorkSucceeds(Class<?> type) {
		assertThatNoException().isThrownBy(() -> start(type).close());
	}

	@Test
	void startupWhenClassIsFinalFails() {
		assertRejected(FinalClass.class, "a final class");
	}

	@ParameterizedTest
	@MethodSource("invalidMethods")
	void parseWhenMethodIsInvalidThrowsException(Method method) {
		assertThatIllegalStateException().isThrownBy(() -> parse(method))
			.withMessageStartingWith("Invalid @")
			.withMessageContaining("InvalidMethods." + method.getName())
			.withMessageContaining(method.getAnnotation(Reason.class).value());
	}

	static Method[] invalidMethods() {
		return InvalidMethods.class.getDeclaredMethods();
	}

	@ParameterizedTest
	@ValueSource(classes = { RetriedClass.class, RetriedSuperclass.class })
	void startupWhenJobWithRetriesIsInRetryableClassFails(Class<?> type) {
		assertRejected(type, RETRYABLE);
	}

	@ParameterizedTest
	@ValueSource(strings = { "0 ${random.int[0,2]} 2 * * *", "0 ${minute} 2 * * *", "0 ${unset:${minute}} 2 * * *",
			"0 #{${random.int(1000)} % 60} 2 * * *" })
	void startupWhenCronIsRandomFails(String cron) {
		assertRejected(ConfiguredCron.class, "'${cron}' depends on a random value", "cron=" + cron, "minute=${jitter}",
				"jitter=${random.int(60)}");
	}

	@Test
	void startupWhenTimeZoneIsRandomFails() {
		assertRejected(ConfiguredCron.class, "time zone '${zone:UTC}' depends on a random value", "cron=0 0 2 * * *",
				"zone=GMT+${random.int(10)}");
	}

	@Test
	void startupWhenKeyOrJobNameIsRandomFails() {
		assertRejected(ConfiguredNames.class, "Key '${key:orders}' depends on a random value",
				"key=orders:${random.uuid}");
		assertRejected(ConfiguredNames.class, "name '${name:report}' depends on a random value",
				"name=report-${random.uuid}");
	}

	@Test
	void startupWhenCronOfPlaceholderConfigurerIsRandomFails() {
		assertRejected(CronFromConfigurer.class, "'${cron}' depends on a random value");
	}

	/** An unresolved cron expression is harmless while scheduling is disabled. */
	@ParameterizedTest
	@ValueSource(strings = { "cron=0 0 2 * * *", "cron=0 ${minute:${random.int(60)}} 2 * * *", "cron=-", "other=" })
	void startupWhenCronIsNotRandomSucceeds(String property) {
		assertThatNoException().isThrownBy(() -> start(ConfiguredCron.class, property, "minute=7").close());
	}

	@Test
	void startupWhenPlaceholderInKeyNamesParameterFails() {
		assertRejected(PlaceholderKey.class, "write '#{#user}'");
		// On most systems, the environment variable USER defines this property.
		assertRejected(PlaceholderKey.class, "write '#{#user}'", "user=root");
		assertRejected(PlaceholderPrefix.class, "write '#{#account.prefix}'");
	}

	@Test
	void startupWhenPropertyInKeyResemblesParameterSucceeds() {
		assertThatNoException()
			.isThrownBy(() -> start(PlaceholderPrefix.class, "account.prefix=a", "region=eu").close());
	}

	@Test
	void startupWhenMethodIsSuspendingFunctionFails() {
		assertRejected(SuspendingFunction.class, "requires kotlinx-coroutines-reactor and kotlin-reflect");
	}

	@ParameterizedTest
	@ValueSource(classes = { FlowWithLock.class, FlowWithPermit.class, FlowJob.class })
	void startupWhenMethodReturnsFlowWithoutAdapterFails(Class<?> type) {
		assertRejected(type, "requires kotlinx-coroutines-reactor and kotlin-reflect");
	}

	@Test
	void startupWhenInheritedImplementationHidesInterfaceAnnotationFails() {
		assertRejected(InheritsImplementation.class, "inherits %s.job".formatted(Implementation.class.getName()));
	}

	@ParameterizedTest
	@ValueSource(classes = { ProtectedElsewhere.class, DefaultMethod.class, GenericMethod.class,
			FinalBehindInterface.class, RecordBehindInterface.class, RetriedBySpring.class })
	void startupWhenMethodIsValidSucceeds(Class<?> type) {
		try (AnnotationConfigApplicationContext context = start(type)) {
			assertThat(context.getBeanDefinitionNames()).isNotEmpty();
		}
	}

	@Test
	void startupWhenAnnotationOfJobWouldBeIgnoredFails() {
		assertRejected(TwoJobs.class, "two annotations");
		assertRejected(JobOverridesLock.class, "@WithLock cannot be combined with @SingletonJob");
		assertRejected(PreDestroyJob.class, "Spring invokes lifecycle callbacks without the proxy");
	}

	@Test
	@ExtendWith(OutputCaptureExtension.class)
	void startupWhenOverridingJobReplacesKeyLogsWarning(CapturedOutput output) {
		start(ReplacesJobKey.class).close();
		assertThat(output).containsOnlyOnce("the inherited key is not acquired")
			.containsPattern("WARN .*\\(stock\\) .* overrides @SingletonJob\\(orders\\)");
	}

	/** Functions, iterators and streams may do work after the lock is released. */
	@Test
	void isSupportedReturnTypeRejectsDeferredWork() {
		assertThat(types("deferred")).isNotEmpty().noneMatch(LockedMethodValidator::isSupportedReturnType);
		assertThat(types("computed")).isNotEmpty().allMatch(LockedMethodValidator::isSupportedReturnType);
	}

	private static Stream<ResolvableType> types(String method) {
		return Stream.of(InvalidAnnotationTests.class.getDeclaredMethods())
			.filter((found) -> found.getName().equals(method))
			.flatMap((found) -> IntStream.range(0, found.getParameterCount())
				.mapToObj((index) -> ResolvableType.forMethodParameter(found, index)));
	}

	static void deferred(Future<String> future, CustomFuture customFuture, Callable<String> callable,
			Supplier<String>[] suppliers, Stream<String> stream, Sequence<String> sequence,
			DeferredResult<String> deferred, ResponseEntity<StreamingResponseBody> download,
			HttpEntity<Flux<String>> reactive, Optional<CompletableFuture<String>> optional,
			CompletableFuture<List<? extends Iterator<String>>> nested, StreamObserver<String> observer,
			UploadObserver customObserver, CustomDeferredResult customDeferred, CustomFlow customFlow,
			ResponseEntity<Flow<String>> nestedFlow) {
	}

	static <T extends Comparable<T>> void computed(int number, Page<String> page, Streamable<String> streamable,
			Iterable<Optional<String[]>> iterable, ResponseEntity<?> unknown, ResponseEntity<T> recursive,
			CompletableFuture<List<String>> future) {
	}

	@ParameterizedTest
	@CsvSource(delimiter = '|', quoteCharacter = '"',
			textBlock = """
					key          | #{#order.}                  | Key '#{#order.}' contains an invalid SpEL expression
					key          | invoice-${no.such.property} | no.such.property
					min-hold     | soon                        | minHold must be a duration with a unit, such as 30s or 5m, but was 'soon'
					max-hold     | 30                          | maxHold must be a duration with a unit, such as 30s or 5m, but was '30'
					wait-timeout | -1s                         | waitTimeout must not be negative, but was '-1s'
					max-hold     | 0s                          | maxHold must be positive
					""")
	void startupWhenAttributeValueIsInvalidFails(String attribute, String value, String reason) {
		assertRejected(Configurable.class, reason, attribute + "=" + value);
	}

	private static LockAttribute parse(Method method) {
		try (StaticApplicationContext context = new StaticApplicationContext()) {
			context.refresh();
			LockAttributeSource source = JobTestContext.attributeSource(context);
			return (method.isAnnotationPresent(WithPermit.class) ? source.createPermitSource() : source).parse(method,
					new TargetBean("bean", method.getDeclaringClass()));
		}
	}

	private static void assertRejected(Class<?> type, String reason, String... properties) {
		assertThatExceptionOfType(BeanCreationException.class).isThrownBy(() -> start(type, properties).close())
			.havingCause()
			.withMessageContaining(reason);
	}

	private static AnnotationConfigApplicationContext start(Class<?> type, String... properties) {
		AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
		context.registerBean(LockAnnotationBeanPostProcessor.class, () -> {
			LockAttributeSource source = JobTestContext.attributeSource(context);
			JobInterceptor jobs = new JobInterceptor(source, Assertions::fail, new ExecutionClaimer(Assertions::fail),
					() -> ObservationRegistry.NOOP);
			return new LockAnnotationBeanPostProcessor(source, Assertions::fail, () -> ObservationRegistry.NOOP,
					ReactorAdvice::new, jobs);
		});
		context.registerBean(type);
		RandomValuePropertySource.addToEnvironment(context.getEnvironment());
		TestPropertyValues.of(properties).applyTo(context);
		context.refresh();
		return context;
	}

	static class ConfiguredNames {

		@WithLock("${key:orders}")
		void locked() {
		}

		@SingletonJob("${name:report}")
		void job() {
		}

	}

	static class ConfiguredCron {

		@SingletonJob
		@Scheduled(fixedDelayString = "${random.int[1000,2000]}", initialDelayString = "${random.int(1000)}")
		@Scheduled(cron = "${cron}", zone = "${zone:UTC}")
		void job() {
		}

	}

	static class CronFromConfigurer extends ConfiguredCron {

		@Bean
		static PropertySourcesPlaceholderConfigurer configurer() {
			Properties properties = new Properties();
			properties.setProperty("cron", "0 ${random.int(60)} 2 * * *");
			PropertySourcesPlaceholderConfigurer configurer = new PropertySourcesPlaceholderConfigurer();
			configurer.setProperties(properties);
			return configurer;
		}

	}

	static class PlaceholderKey {

		@WithLock("account:${user}")
		void close(String user) {
		}

	}

	static class PlaceholderPrefix {

		@WithLock({ "${account.prefix}:all", "${region}:#{#account}" })
		void close(String account, String region) {
		}

	}

	@Reason("cannot intercept a private method")
	static class PrivateJob {

		@SingletonJob
		@SuppressWarnings("UnusedMethod")
		private void job() {
		}

	}

	@Reason("cannot intercept a static method")
	static class StaticJob {

		@SingletonJob
		static void job() {
		}

	}

	@Reason("cannot intercept a final method")
	static class FinalJob {

		@SingletonJob
		final void job() {
		}

	}

	@Reason("cannot intercept a package-private method")
	static class PackagePrivateElsewhere extends InheritedJobs.PackagePrivate {

	}

	static class ProtectedElsewhere extends InheritedJobs.Protected {

	}

	static final class FinalClass {

		@SingletonJob
		void job() {
		}

	}

	static class CustomFuture extends CompletableFuture<String> {

	}

	static class CustomDeferredResult extends DeferredResult<String> {

	}

	abstract static class UploadObserver implements StreamObserver<String> {

	}

	static class CustomFlow implements Flow<String> {

	}

	static class FlowWithLock {

		@WithLock("export")
		Flow<String> rows() {
			return new CustomFlow();
		}

	}

	static class FlowWithPermit {

		@WithPermit(key = "export", permits = "2")
		Flow<String> rows() {
			return new CustomFlow();
		}

	}

	static class FlowJob {

		@SingletonJob
		Flow<String> rows() {
			return new CustomFlow();
		}

	}

	/** The Java equivalent of a compiled suspending function. */
	@Metadata
	static class SuspendingFunction {

		@SingletonJob
		Object job(Continuation<Object> caller) {
			return "done";
		}

	}

	static class Configurable {

		@SingletonJob(key = "${key:work}", minHold = "${min-hold:0s}", maxHold = "${max-hold:1s}",
				waitTimeout = "${wait-timeout:0s}")
		void job(Object order) {
		}

	}

	@Retryable
	static class RetriedClass {

		@SingletonJob(maxRetries = 1)
		void job() {
		}

	}

	static class RetriedSuperclass extends RetriedClass {

		@Override
		@SingletonJob(maxRetries = 1)
		void job() {
		}

	}

	static class RetriedBySpring {

		@Retryable
		@SingletonJob
		void job() {
		}

	}

	/** A fragment of the expected error message. */
	@Retention(RetentionPolicy.RUNTIME)
	@interface Reason {

		String value();

	}

	interface InvalidMethods {

		@Reason("as literal text")
		@WithLock({ "orders", "#p0" })
		void lockWithCacheKey(String tenant);

		@Reason("as literal text")
		@WithPermit(key = "#root.args[0]", permits = "1")
		void permitWithCacheKey(String tenant);

		@Reason("as literal text")
		@SingletonJob(key = "#a0")
		void jobWithCacheKey(String tenant);

		@Reason("as literal text")
		@SingletonWorker("#root.methodName")
		void workerWithCacheKey();

		@Reason("@WithLock cannot be combined with @SingletonJob")
		@WithLock
		@SingletonJob
		void both();

		@Reason("permits must be an integer of at least 1, but was '0'")
		@WithPermit(key = "a", permits = "0")
		void noPermits();

		@Reason("permits must be an integer of at least 1, but was '-1'")
		@WithPermit(key = "a", permits = "${limit:-1}")
		void negativePermits();

		@Reason("permits must be an integer of at least 1, but was 'many'")
		@WithPermit(key = "a", permits = "many")
		void malformedPermits();

		@Reason("permits must be an integer of at least 1, but was ''")
		@WithPermit(key = "a", permits = "${limit:}")
		void emptyPermits();

		@Reason("permits could not be resolved")
		@WithPermit(key = "a", permits = "${limit}")
		void unresolvedPermits();

		@Reason("use LockRegistry.obtainSemaphore")
		@WithPermit(key = "a", permits = "#{@tenants.limit}")
		void permitsFromExpression();

		@Reason("blank")
		@WithPermit(key = "${model.key:}", permits = "2")
		void blankPermitKey();

		@Reason("shared requires a key")
		@WithLock(shared = true)
		void sharedWithoutKey();

		@Reason("Key '${catalog.key:}' is blank")
		@WithLock(key = "${catalog.key:}", shared = true)
		void blankKey();

		@Reason("Key '' is blank")
		@WithLock({ "a", "" })
		void emptyKeyInGroup();

		@Reason("Key '${report.key: }' is blank")
		@SingletonJob(key = "${report.key: }")
		void blankJobKey();

		@Reason("Key '${relay.key:}' is blank")
		@SingletonWorker(key = "${relay.key:}")
		void blankWorkerKey();

		@Reason("name '${report.name:}' is blank")
		@SingletonJob(name = "${report.name:}")
		void blankJobName();

		@Reason("A Lease parameter is not injected")
		@SingletonJob
		void leaseParameter(Lease lease);

		@Reason("A LeaseGroup parameter is not injected")
		@SingletonJob
		void leaseGroupParameter(String tenant, LeaseGroup leases);

		@Reason("Move the expression to the key attribute")
		@SingletonJob(name = "invoices:#{#tenant}")
		void expressionInName(String tenant);

		@Reason("name could not be resolved: Could not resolve placeholder 'no.such.name'")
		@SingletonJob(name = "${no.such.name}")
		void unknownPlaceholderInName();

		@Reason("maxRetries must be 0 or more, but was -1")
		@SingletonJob(maxRetries = -1)
		void negativeRetries();

		@Reason(RETRYABLE)
		@Retryable
		@SingletonJob(maxRetries = 1)
		void retriedTwice();

		@Reason(RETRYABLE)
		@Retryable
		@SingletonJob
		@Scheduled(cron = "@daily")
		void retriedAndScheduled();

		@Reason("cannot return the primitive type int")
		@SingletonJob
		int primitiveResult();

		@Reason("Return type reactor.core.publisher.Mono<reactor.core.publisher.Flux<java.lang.String>> is lazy or asynchronous")
		@SingletonJob
		Mono<Flux<String>> nestedPublisher();

		@Reason(WORKER_SIGNATURE)
		@SingletonWorker
		void workerWithParameter(Lease lease);

		@Reason(WORKER_SIGNATURE)
		@SingletonWorker
		boolean workerWithResult();

		@Reason("one transaction")
		@SingletonWorker
		@Transactional
		void transactionalWorker();

		@Reason("Remove @Scheduled from the method")
		@SingletonWorker
		@Scheduled(fixedRate = 1000)
		void scheduledWorker();

		@Reason("Remove @SingletonJob from the method")
		@SingletonWorker
		@SingletonJob
		void workerAndJob();

		@Reason("Remove @WithLock from the method")
		@SingletonWorker
		@WithLock
		void lockedWorker();

	}

	interface DefaultJob {

		@SingletonJob
		default void job() {
		}

	}

	interface GenericJob<T> {

		@SingletonJob
		void job(T name);

	}

	static class Implementation {

		public void job() {
		}

	}

	static class InheritsImplementation extends Implementation implements DefaultJob {

	}

	static class DefaultMethod implements DefaultJob {

	}

	static class GenericMethod implements GenericJob<String> {

		@Override
		public void job(String name) {
		}

	}

	static class FinalBehindInterface implements Runnable {

		@Override
		@SingletonJob
		public final void run() {
		}

	}

	record RecordBehindInterface() implements Runnable {

		@Override
		@SingletonJob
		public void run() {
		}

	}

	@Retention(RetentionPolicy.RUNTIME)
	@SingletonJob(key = "stock")
	@interface StockJob {

	}

	interface Orders {

		@WithLock("orders")
		void run();

	}

	static class TwoJobs {

		@StockJob
		@SingletonJob(key = "orders")
		public void run() {
		}

	}

	static class JobOverridesLock implements Orders {

		@Override
		@SingletonJob(key = "orders")
		public void run() {
		}

	}

	static class ReplacesJobKey implements OrdersJob {

		@Override
		@SingletonJob(key = "stock")
		public void run() {
		}

	}

	interface OrdersJob {

		@SingletonJob(name = "orders")
		void run();

	}

	static class PreDestroyJob {

		@PreDestroy
		@SingletonJob
		public void cleanUp() {
		}

	}

	@EnableAsync(mode = AdviceMode.ASPECTJ)
	static class WovenLock {

		@Async
		@WithLock("a")
		void work() {
		}

	}

	@Async
	@EnableAsync(mode = AdviceMode.ASPECTJ)
	static class WovenPermit {

		@WithPermit(key = "a", permits = "1")
		void work() {
		}

	}

	@EnableAsync(mode = AdviceMode.ASPECTJ)
	static class WovenJob {

		@Async
		@SingletonJob("a")
		void work() {
		}

	}

	@EnableAsync(mode = AdviceMode.ASPECTJ)
	static class WovenFuture {

		@Async
		@WithLock("a")
		CompletableFuture<Void> work() {
			return CompletableFuture.completedFuture(null);
		}

		@WithLock("a")
		void synchronous() {
		}

	}

	@EnableAsync
	static class ProxiedAsync {

		@Async
		@WithLock("a")
		void work() {
		}

	}

}
