package io.dlock.internal.job.definition;

import java.lang.reflect.Method;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

import io.dlock.internal.aop.BeanIntrospector;

import org.springframework.boot.context.event.SpringApplicationEvent;
import org.springframework.context.event.ApplicationContextEvent;
import org.springframework.context.event.EventListener;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.util.ClassUtils;

/**
 * Recognizes methods that consume messages or events. Messaging libraries are optional,
 * so their annotations and interfaces are matched by naming convention.
 */
final class ListenerMethods {

	/**
	 * Matches {@code KafkaListener}, {@code RabbitListener}, {@code JmsListener} and the
	 * like, the handler methods of class-level listeners, and Spring Messaging and Spring
	 * Integration endpoints.
	 */
	private static final Pattern ANNOTATION = Pattern
		.compile(".*Listener|(Kafka|Rabbit|Sqs)Handler|(Message|Subscribe)Mapping|PulsarReader|ServiceActivator");

	/** Includes {@code Consumer}, which Spring Cloud Stream binds to a destination. */
	private static final Pattern INTERFACE = Pattern.compile(".*(Listener|MessageHandler)|Consumer");

	private ListenerMethods() {
	}

	/** Whether skipping a call of the method would lose a message or an event. */
	static boolean isListener(Method method, Class<?> beanClass) {
		return (hasListenerAnnotation(method) || implementsListener(method, beanClass))
				&& !listensOnlyToLifecycleEvents(method);
	}

	private static boolean hasListenerAnnotation(Method method) {
		return MergedAnnotations.from(method, SearchStrategy.TYPE_HIERARCHY)
			.stream()
			.anyMatch((annotation) -> ANNOTATION.matcher(annotation.getType().getSimpleName()).matches());
	}

	private static boolean implementsListener(Method method, Class<?> beanClass) {
		return ClassUtils.getAllInterfacesForClassAsSet(beanClass)
			.stream()
			.flatMap((type) -> Stream.of(type.getMethods()))
			.filter((declared) -> INTERFACE.matcher(declared.getDeclaringClass().getSimpleName()).matches())
			.anyMatch((declared) -> BeanIntrospector.findImplementation(declared, beanClass).equals(method));
	}

	/**
	 * Every instance receives its own lifecycle events, so skipping is the purpose of a
	 * job that listens to {@code ApplicationReadyEvent}.
	 */
	private static boolean listensOnlyToLifecycleEvents(Method method) {
		EventListener listener = AnnotatedElementUtils.findMergedAnnotation(method, EventListener.class);
		List<Class<?>> events = List.of(method.getParameterTypes());
		if (listener != null && listener.classes().length > 0) {
			events = List.of(listener.classes());
		}
		return !events.isEmpty() && events.stream().allMatch(ListenerMethods::isLifecycleEvent);
	}

	private static boolean isLifecycleEvent(Class<?> type) {
		return ApplicationContextEvent.class.isAssignableFrom(type)
				|| SpringApplicationEvent.class.isAssignableFrom(type);
	}

}
