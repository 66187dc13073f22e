package io.dlock.internal.aop;

import java.io.File;
import java.io.IOException;
import java.lang.reflect.Method;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Flow;
import java.util.concurrent.SubmissionPublisher;
import java.util.stream.Stream;

import io.dlock.annotation.WithLock;
import io.reactivex.rxjava3.core.Completable;
import io.reactivex.rxjava3.core.Flowable;
import io.reactivex.rxjava3.core.Maybe;
import io.reactivex.rxjava3.core.Observable;
import io.reactivex.rxjava3.core.Single;
import io.reactivex.rxjava3.core.SingleSource;
import io.smallrye.mutiny.Multi;
import io.smallrye.mutiny.Uni;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.core.ReactiveAdapterRegistry;
import org.springframework.test.util.ReflectionTestUtils;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

/**
 * Tests that each return type that Spring can adapt is either protected or rejected by
 * {@link LockedMethodValidator}. Spring's adapters depend on the class path.
 */
class AdaptableReturnTypeTests {

	private static final String ADD_REACTOR = "Add the io.projectreactor:reactor-core dependency";

	@AutoClose
	private static final URLClassLoader withoutReactor = classPathWithout("reactor-core");

	@AutoClose
	private static final URLClassLoader withoutReactiveStreams = classPathWithout("reactor-core", "reactive-streams");

	@ParameterizedTest
	@ValueSource(classes = { FlowPublisherService.class, UniService.class, MultiService.class, PublisherService.class,
			FlowableService.class, ObservableService.class, SingleService.class, MaybeService.class,
			CompletableService.class })
	void workWithReactorRunsUnderLock(Class<? extends Service> type) throws Exception {
		AopTestContext context = new AopTestContext();
		try {
			Method method = type.getDeclaredMethod("call");
			Object result = method.invoke(context.start(type));
			Flux.from(
					ReactiveAdapterRegistry.getSharedInstance().getAdapter(method.getReturnType()).toPublisher(result))
				.blockLast();
			assertThat(context.log()).contains("worked under lock").doesNotContain("worked without lock");
		}
		finally {
			context.close();
		}
	}

	@ParameterizedTest
	@ValueSource(classes = { FlowPublisherService.class, UniService.class, MultiService.class, PublisherService.class,
			FlowableService.class, ObservableService.class, SingleService.class, MaybeService.class,
			CompletableService.class })
	void typeWithoutReactorIsRejected(Class<?> type) {
		assertThatIllegalStateException().isThrownBy(() -> validate(type, withoutReactor))
			.withMessageContaining(ADD_REACTOR);
	}

	/** Without Reactive Streams, Spring has no adapters. */
	@ParameterizedTest
	@ValueSource(classes = { FlowPublisherService.class, UniService.class, MultiService.class, ObservableService.class,
			SingleService.class, MaybeService.class, CompletableService.class })
	void typeWithoutReactiveStreamsIsRejected(Class<?> type) {
		assertThatIllegalStateException().isThrownBy(() -> validate(type, withoutReactiveStreams))
			.withMessageContaining(ADD_REACTOR);
	}

	/** Adding Reactor does not help here, so the message must not suggest it. */
	@ParameterizedTest
	@ValueSource(classes = { SubtypeService.class, NestedTypeService.class, SourceService.class })
	void subtypeOrNestedTypeIsRejectedOnAnyClassPath(Class<?> type) {
		for (ClassLoader classPath : List.of(getClass().getClassLoader(), withoutReactor, withoutReactiveStreams)) {
			assertThatIllegalStateException().isThrownBy(() -> validate(type, classPath))
				.withMessageContaining("is lazy or asynchronous")
				.withMessageNotContaining(ADD_REACTOR);
		}
	}

	private static void validate(Class<?> type, ClassLoader classPath) throws ReflectiveOperationException {
		Class<?> beanClass = classPath.loadClass(type.getName());
		Class<?> validator = classPath.loadClass(LockedMethodValidator.class.getName());
		ReflectionTestUtils.invokeMethod(validator, "validateReturnType", beanClass.getDeclaredMethod("call"),
				beanClass);
	}

	/** Hides the jars from Spring too, unlike a filtering class loader. */
	private static URLClassLoader classPathWithout(String... artifacts) {
		List<URL> urls = new ArrayList<>();
		for (String entry : System.getProperty("java.class.path").split(File.pathSeparator, -1)) {
			Path path = Path.of(entry);
			if (Stream.of(artifacts).noneMatch(path.getFileName().toString()::startsWith)) {
				urls.add(toUrl(path));
			}
		}
		return new URLClassLoader(urls.toArray(URL[]::new), ClassLoader.getPlatformClassLoader());
	}

	private static URL toUrl(Path path) {
		try {
			return path.toUri().toURL();
		}
		catch (IOException ex) {
			throw new IllegalStateException(ex);
		}
	}

	abstract static class Service {

		@Autowired
		private AopTestContext context;

		String work() {
			this.context.log().add(this.context.isHeld("work") ? "worked under lock" : "worked without lock");
			return "done";
		}

	}

	static class FlowPublisherService extends Service {

		@WithLock("work")
		Flow.Publisher<String> call() {
			return Multi.createFrom().item(this::work);
		}

	}

	static class UniService extends Service {

		@WithLock("work")
		Uni<String> call() {
			return Uni.createFrom().item(this::work);
		}

	}

	static class MultiService extends Service {

		@WithLock("work")
		Multi<String> call() {
			return Multi.createFrom().item(this::work);
		}

	}

	static class PublisherService extends Service {

		@WithLock("work")
		Publisher<String> call() {
			return Flowable.fromCallable(this::work);
		}

	}

	static class FlowableService extends Service {

		@WithLock("work")
		Flowable<String> call() {
			return Flowable.fromCallable(this::work);
		}

	}

	static class ObservableService extends Service {

		@WithLock("work")
		Observable<String> call() {
			return Observable.fromCallable(this::work);
		}

	}

	static class SingleService extends Service {

		@WithLock("work")
		Single<String> call() {
			return Single.fromCallable(this::work);
		}

	}

	static class MaybeService extends Service {

		@WithLock("work")
		Maybe<String> call() {
			return Maybe.fromCallable(this::work);
		}

	}

	static class CompletableService extends Service {

		@WithLock("work")
		Completable call() {
			return Completable.fromCallable(this::work);
		}

	}

	interface SubtypeService {

		SubmissionPublisher<String> call();

	}

	interface NestedTypeService {

		List<Uni<String>> call();

	}

	interface SourceService {

		CustomSource call();

	}

	interface CustomSource extends SingleSource<String> {

	}

}
