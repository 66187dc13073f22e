package io.dlock.internal.hibernate;

import java.lang.reflect.Modifier;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.time.temporal.ChronoField;
import java.time.temporal.Temporal;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.Date;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

import org.hibernate.engine.spi.SessionFactoryImplementor;
import org.hibernate.proxy.HibernateProxy;
import org.jspecify.annotations.Nullable;

import org.springframework.util.ObjectUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Reduces a value to an object that equals that of any value with the same content. The
 * classes of JSON columns and converters often have no {@code equals} method, and their
 * stored form can vary, for example if it is encrypted.
 */
final class ValueContent {

	private final SessionFactoryImplementor factory;

	/** The objects that contain the current one, which may refer back to them. */
	private final Set<Object> enclosing = Collections.newSetFromMap(new IdentityHashMap<>(4));

	ValueContent(SessionFactoryImplementor factory) {
		this.factory = factory;
	}

	@SuppressWarnings("JavaUtilDate") // The application chooses its types.
	@Nullable Object of(@Nullable Object value) {
		if (value instanceof BigDecimal number) {
			return number.stripTrailingZeros();
		}
		if (value instanceof Date date) {
			return date.getTime();
		}
		// No database stores the nanoseconds of the JDK's clock.
		if (value instanceof Temporal time && time.isSupported(ChronoField.MILLI_OF_SECOND)) {
			Temporal comparable = time.isSupported(ChronoField.INSTANT_SECONDS) ? Instant.from(time) : time;
			return comparable.with(ChronoField.MILLI_OF_SECOND, time.get(ChronoField.MILLI_OF_SECOND));
		}
		if (value instanceof byte[] bytes) {
			return ByteBuffer.wrap(bytes);
		}
		if (value == null || value instanceof Enum<?> || !this.enclosing.add(value)) {
			return (value instanceof Enum<?>) ? value : null;
		}
		try {
			return ofObject(value);
		}
		finally {
			this.enclosing.remove(value);
		}
	}

	private @Nullable Object ofObject(Object value) {
		if (value instanceof Map<?, ?> map) {
			Map<@Nullable Object, @Nullable Object> entries = new HashMap<>();
			map.forEach((key, entry) -> entries.put(of(key), of(entry)));
			return entries;
		}
		if (value instanceof Collection<?> elements) {
			List<@Nullable Object> contents = new ArrayList<>();
			elements.forEach((element) -> contents.add(of(element)));
			return (value instanceof Set<?>) ? new HashSet<>(contents) : contents;
		}
		if (value.getClass().isArray()) {
			return of(Arrays.asList(ObjectUtils.toObjectArray(value)));
		}
		if (value.getClass().getName().startsWith("java.")) {
			return value;
		}
		if (value instanceof HibernateProxy
				|| this.factory.getMappingMetamodel().findEntityDescriptor(value.getClass()) != null) {
			return of(this.factory.getPersistenceUnitUtil().getIdentifier(value));
		}
		List<@Nullable Object> fields = new ArrayList<>(List.of(value.getClass()));
		ReflectionUtils.doWithFields(value.getClass(), (field) -> fields.add(of(field.get(value))),
				(field) -> (field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0
						&& field.trySetAccessible());
		return fields;
	}

}
