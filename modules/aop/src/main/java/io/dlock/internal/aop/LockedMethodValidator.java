package io.dlock.internal.aop;

import java.lang.annotation.Annotation;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.TypeVariable;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.regex.Pattern;
import java.util.stream.BaseStream;
import java.util.stream.Stream;

import io.dlock.annotation.WithPermit;

import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.core.KotlinDetector;
import org.springframework.core.ReactiveAdapterRegistry;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.config.TaskManagementConfigUtils;
import org.springframework.util.Assert;

/**
 * Rejects annotated methods whose return type or modifiers would leave their work
 * unprotected.
 */
public final class LockedMethodValidator {

	/** Asynchronous and lazy types, whose work continues after the method returns. */
	private static final List<Class<?>> DEFERRED_TYPES = List.of(Future.class, CompletionStage.class, Iterator.class,
			BaseStream.class);

	/**
	 * The equivalent types of Spring MVC, gRPC, RxJava and Kotlin, which are optional.
	 */
	private static final Pattern DEFERRED_TYPE_NAMES = Pattern
		.compile("org.springframework.web.(context.request.async|.*.annotation)..*|io.grpc.stub.StreamObserver"
				+ "|io.reactivex..*Source"
				+ "|kotlin.(sequences.Sequence|jvm.functions..*)|kotlinx.coroutines..*(Job|Deferred|Channel|Flow)");

	/**
	 * Reactive types that require Reactor. They are matched by name because Spring may
	 * have no adapter for them if Reactor is missing.
	 */
	private static final Pattern REACTIVE_TYPE_NAMES = Pattern
		.compile("java.util.concurrent.Flow.Publisher|org.reactivestreams.Publisher|io.smallrye.mutiny.(Uni|Multi)"
				+ "|io.reactivex.rxjava3.core.(Flowable|Observable|Single|Maybe|Completable)");

	private LockedMethodValidator() {
	}

	/** Rejects a method that the proxy would call without acquiring the lock. */
	@SuppressWarnings("ReferenceEquality") // Packages differ by class loader.
	public static void validateInterceptable(Class<? extends Annotation> annotationType, Method method,
			Class<?> beanClass, Object proxy) {
		int modifiers = method.getModifiers();
		if (Modifier.isPrivate(modifiers)) {
			throw notInterceptable(annotationType, method, "a private method",
					"Make it public, protected or package-private");
		}
		if (Modifier.isStatic(modifiers)) {
			throw notInterceptable(annotationType, method, "a static method", "Make it an instance method");
		}
		if (Modifier.isFinal(modifiers) && AopUtils.isCglibProxy(proxy)) {
			throw notInterceptable(annotationType, method, "a final method",
					"Remove the final modifier. In Kotlin, declare it 'open' or apply the kotlin-spring plugin,"
							+ " and do not use @JvmOverloads, whose overloads are always final");
		}
		boolean packagePrivate = !Modifier.isPublic(modifiers) && !Modifier.isProtected(modifiers);
		if (packagePrivate && method.getDeclaringClass().getPackage() != beanClass.getPackage()) {
			throw notInterceptable(annotationType, method,
					"a package-private method that %s inherits from another package".formatted(beanClass.getName()),
					"Make it public or protected");
		}
	}

	private static InvalidLockAnnotationException notInterceptable(Class<? extends Annotation> annotationType,
			Method method, String kind, String remedy) {
		return new InvalidLockAnnotationException(annotationType, method,
				"A Spring proxy cannot intercept %s. %s".formatted(kind, remedy));
	}

	/** Rejects a method whose return type is known to defer its work. */
	public static void validateReturnType(Method method, Class<?> beanClass) {
		boolean suspending = KotlinDetector.isSuspendingFunction(method);
		boolean reactive = ReactiveMethods.isReactive(method);
		boolean usesCoroutines = suspending || ReactiveMethods.isFlow(method.getReturnType());
		Assert.state(reactive || !usesCoroutines, "A suspending function or a method that returns a Flow requires"
				+ " kotlinx-coroutines-reactor and kotlin-reflect. Add these dependencies");
		String typeName = method.getReturnType().getName();
		Assert.state(reactive || !REACTIVE_TYPE_NAMES.matcher(typeName).matches(), () -> "Return type " + typeName
				+ " requires Reactor. Add the io.projectreactor:reactor-core dependency");
		ResolvableType type = ResolvableType.forMethodReturnType(method, beanClass);
		// The lock covers the method's own publisher, but not one that it emits.
		boolean publisher = suspending ? ReactiveMethods.isFlow(type.toClass()) : reactive;
		boolean supported = reactive ? !isDeferred(publisher ? type.getGeneric() : type) : isSupportedReturnType(type);
		Assert.state(supported, () -> "Return type " + type + " is lazy or asynchronous, so its work would run after"
				+ " the release. Return a computed value, directly or in a CompletableFuture, Mono or Flux, or use"
				+ " LockRegistry inside the deferred work");
	}

	/**
	 * Rejects an asynchronous method that has both a lock and a permit. A stopped permit
	 * fails its result early, which the lock would mistake for the end of the work.
	 */
	static void validateLockWithPermit(Method method, Class<?> beanClass, Class<? extends Annotation> lockType) {
		boolean reactive = ReactiveMethods.isReactive(method);
		Class<?> type = ResolvableType.forMethodReturnType(method, beanClass).toClass();
		if (reactive || CompletionStage.class.isAssignableFrom(type)) {
			String example = reactive ? "ReactiveLocks.withPermit(semaphore, timeout, work)"
					: "var lease = CurrentLock.lease(); supplyAsync(() -> lease.call(() -> semaphore.call(work)), executor)";
			throw new InvalidLockAnnotationException(WithPermit.class, method,
					"An asynchronous method cannot combine it with @" + lockType.getSimpleName()
							+ ". Remove @WithPermit,"
							+ " and take a permit of LockRegistry.obtainSemaphore inside the work: " + example);
		}
	}

	/**
	 * Rejects a void method into which AspectJ weaves {@link Async}. The aspect runs
	 * inside the proxy, so the lock would cover only the submission of the work.
	 */
	static void validateAsyncMode(Method method, BeanFactory beanFactory) {
		boolean woven = beanFactory.containsBean(TaskManagementConfigUtils.ASYNC_EXECUTION_ASPECT_BEAN_NAME)
				&& (AnnotatedElementUtils.hasAnnotation(method, Async.class)
						|| AnnotatedElementUtils.hasAnnotation(method.getDeclaringClass(), Async.class));
		Assert.state(!woven || method.getReturnType() != void.class,
				"With @EnableAsync in AspectJ mode, a void @Async"
						+ " method would run after its lock or permit has been released. Return a CompletableFuture"
						+ " (unless the method is @Scheduled), or use proxy mode");
	}

	/** Whether the lock can be held until all work behind such a result is complete. */
	static boolean isSupportedReturnType(ResolvableType type) {
		boolean future = type.toClass() == CompletableFuture.class || type.toClass() == CompletionStage.class;
		return !isDeferred(future ? type.getGeneric() : type);
	}

	/**
	 * Whether a type defers work, either itself or through a type argument, as in
	 * {@code ResponseEntity<StreamingResponseBody>}.
	 */
	private static boolean isDeferred(ResolvableType type) {
		if (type.isArray()) {
			return isDeferred(type.getComponentType());
		}
		if (isDeferredClass(type.toClass())) {
			return true;
		}
		// The bound of a type variable may be recursive, as in T extends Comparable<T>.
		if (type.getType() instanceof TypeVariable) {
			return false;
		}
		return Stream.of(type.getGenerics()).anyMatch(LockedMethodValidator::isDeferred);
	}

	private static boolean isDeferredClass(Class<?> type) {
		// Spring Data's Streamable is a functional interface, but holds loaded data.
		boolean function = type.isAnnotationPresent(FunctionalInterface.class)
				&& !Iterable.class.isAssignableFrom(type);
		return function || DEFERRED_TYPES.stream().anyMatch((deferred) -> deferred.isAssignableFrom(type))
				|| extendsDeferredTypeByName(type)
				|| ReactiveAdapterRegistry.getSharedInstance().getAdapter(type) != null;
	}

	private static boolean extendsDeferredTypeByName(Class<?> type) {
		Class<?> superclass = type.getSuperclass();
		return DEFERRED_TYPE_NAMES.matcher(type.getName()).matches()
				|| REACTIVE_TYPE_NAMES.matcher(type.getName()).matches()
				|| (superclass != null && extendsDeferredTypeByName(superclass))
				|| Stream.of(type.getInterfaces()).anyMatch(LockedMethodValidator::extendsDeferredTypeByName);
	}

}
