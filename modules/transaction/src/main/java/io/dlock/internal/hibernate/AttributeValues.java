package io.dlock.internal.hibernate;

import java.math.BigDecimal;
import java.math.RoundingMode;
import java.sql.Blob;
import java.sql.Clob;
import java.time.Duration;
import java.time.temporal.ChronoField;
import java.time.temporal.ChronoUnit;
import java.time.temporal.Temporal;
import java.util.Arrays;
import java.util.Date;
import java.util.Objects;
import java.util.function.BiPredicate;
import java.util.stream.IntStream;

import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.type.CompositeType;
import org.hibernate.type.Type;
import org.jspecify.annotations.Nullable;

/**
 * Compares and copies the values of attributes, which may belong to different sessions.
 */
final class AttributeValues {

	private final SessionImplementor session;

	AttributeValues(SessionImplementor session) {
		this.session = session;
	}

	/** Collections and values that have not been read count as equal. */
	boolean isEqual(Type type, @Nullable Object first, @Nullable Object second) {
		return matches(type, first, second, AttributeValues::isSameMicrosecond);
	}

	/**
	 * Like {@link #isEqual}, but allows for a column that has rounded the value that this
	 * session wrote.
	 */
	boolean mayBeStoredAs(Type type, @Nullable Object loaded, @Nullable Object stored) {
		return matches(type, loaded, stored, AttributeValues::isRoundedTo);
	}

	private boolean matches(Type type, @Nullable Object first, @Nullable Object second,
			BiPredicate<Object, Object> tolerance) {
		if (first == second || type.isCollectionType() || isUnread(first) || isUnread(second)) {
			return true;
		}
		if (isEmbedded(type)) {
			Object[] firstParts = parts(type, first);
			Object[] secondParts = parts(type, second);
			return IntStream.range(0, firstParts.length)
				.allMatch((i) -> matches(partType(type, i), firstParts[i], secondParts[i], tolerance));
		}
		if (first == null || second == null) {
			return false;
		}
		return (!type.isAssociationType() && type.isEqual(first, second, this.session.getFactory()))
				|| tolerance.test(first, second) || Objects.deepEquals(content(type, first), content(type, second));
	}

	/** No database stores the nanoseconds of the JDK's clock. */
	private static boolean isSameMicrosecond(Object first, Object second) {
		return first instanceof Temporal time && time.isSupported(ChronoField.NANO_OF_SECOND)
				&& second instanceof Temporal other
				&& Duration.between(time, other).abs().compareTo(ChronoUnit.MICROS.getDuration()) < 0;
	}

	@SuppressWarnings("JavaUtilDate") // The application chooses the types of its
										// attributes.
	private static boolean isRoundedTo(Object value, Object stored) {
		if (value instanceof BigDecimal number && stored instanceof BigDecimal storedNumber) {
			return number.setScale(storedNumber.scale(), RoundingMode.HALF_UP).compareTo(storedNumber) == 0;
		}
		if (value instanceof Date date && stored instanceof Date storedDate) {
			return isRounding(Duration.ofMillis(date.getTime() - storedDate.getTime()),
					Math.floorMod(storedDate.getTime(), 1000) * 1_000_000L);
		}
		return value instanceof Temporal time && stored instanceof Temporal storedTime
				&& storedTime.isSupported(ChronoField.NANO_OF_SECOND)
				&& isRounding(Duration.between(storedTime, time), storedTime.get(ChronoField.NANO_OF_SECOND));
	}

	/** A stored fraction of 0.120 s, for example, explains a difference below 10 ms. */
	private static boolean isRounding(Duration difference, long storedNanos) {
		long precision = Duration.ofSeconds(1).toNanos();
		while (storedNanos % precision != 0) {
			precision /= 10;
		}
		return difference.abs().compareTo(Duration.ofNanos(precision)) < 0;
	}

	private static boolean isUnread(@Nullable Object value) {
		return value != null && (LoadedEntity.isUnfetched(value) || value instanceof Blob || value instanceof Clob);
	}

	/**
	 * Returns what identifies a value, even if its class has no {@code equals} method.
	 */
	@Nullable Object content(Type type, @Nullable Object value) {
		if (value == null || type.isCollectionType() || isUnread(value)) {
			return null;
		}
		if (type.isAssociationType()) {
			return id(value);
		}
		if (isEmbedded(type)) {
			Object[] parts = parts(type, value);
			Object[] contents = new Object[parts.length];
			Arrays.setAll(contents, (i) -> content(partType(type, i), parts[i]));
			return Arrays.asList(contents);
		}
		return type.disassemble(value, this.session, null);
	}

	Object id(Object entity) {
		return this.session.getFactory().getPersistenceUnitUtil().getIdentifier(entity);
	}

	Object copy(Type type, @Nullable Object value) {
		return type.deepCopy(value, this.session.getFactory());
	}

	static boolean isEmbedded(Type type) {
		return type instanceof CompositeType && !type.isAnyType();
	}

	static Type partType(Type embedded, int part) {
		return ((CompositeType) embedded).getSubtypes()[part];
	}

	Object[] parts(Type embedded, @Nullable Object value) {
		CompositeType type = (CompositeType) embedded;
		return (value != null) ? type.getPropertyValues(value, this.session) : new Object[type.getSubtypes().length];
	}

}
