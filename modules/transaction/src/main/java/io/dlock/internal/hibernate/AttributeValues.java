package io.dlock.internal.hibernate;

import java.math.BigDecimal;
import java.math.RoundingMode;
import java.sql.Blob;
import java.sql.Clob;
import java.time.Duration;
import java.time.temporal.ChronoField;
import java.time.temporal.Temporal;
import java.util.Arrays;
import java.util.Date;
import java.util.Objects;
import java.util.stream.IntStream;

import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.type.CompositeType;
import org.hibernate.type.Type;
import org.jspecify.annotations.Nullable;

/**
 * Compares and copies the values of attributes, which may belong to different sessions.
 */
final class AttributeValues {

	/** The coarsest precision of a timestamp column. */
	private static final Duration SECOND = Duration.ofSeconds(1);

	private final SessionImplementor session;

	private final ValueContent content;

	AttributeValues(SessionImplementor session) {
		this.session = session;
		this.content = new ValueContent(session.getFactory());
	}

	/** Collections and values that have not been read count as equal. */
	boolean isEqual(Type type, @Nullable Object first, @Nullable Object second) {
		return matches(type, first, second, Tolerance.NONE);
	}

	/** Like {@link #isEqual}, for a value that the database may have adjusted. */
	boolean matches(Type type, @Nullable Object value, @Nullable Object stored, Tolerance tolerance) {
		if (value == stored || type.isCollectionType() || isUnread(value) || isUnread(stored)) {
			return true;
		}
		if (isEmbedded(type)) {
			Object[] parts = parts(type, value);
			Object[] storedParts = parts(type, stored);
			return IntStream.range(0, parts.length)
				.allMatch((i) -> matches(partType(type, i), parts[i], storedParts[i], tolerance));
		}
		if (tolerance == Tolerance.NORMALIZATION && !type.isAssociationType() && mayBeNormalized(value)) {
			return true;
		}
		if (value == null || stored == null) {
			return false;
		}
		return (!type.isAssociationType() && type.isEqual(value, stored, this.session.getFactory()))
				|| (tolerance != Tolerance.NONE && isRoundedTo(value, stored))
				|| Objects.equals(content(value), content(stored));
	}

	/**
	 * A column can pad or reformat text, for example, and replace null with a default.
	 */
	private static boolean mayBeNormalized(@Nullable Object value) {
		return !(value instanceof Integer || value instanceof Long || value instanceof BigDecimal
				|| value instanceof Boolean || value instanceof Enum<?>);
	}

	@SuppressWarnings("JavaUtilDate") // The application chooses its types.
	private static boolean isRoundedTo(Object value, Object stored) {
		if (value instanceof BigDecimal number && stored instanceof BigDecimal storedNumber) {
			return number.setScale(storedNumber.scale(), RoundingMode.HALF_UP).compareTo(storedNumber) == 0;
		}
		if (value instanceof Date date && stored instanceof Date storedDate) {
			return Math.abs(date.getTime() - storedDate.getTime()) < SECOND.toMillis();
		}
		return value instanceof Temporal time && stored instanceof Temporal storedTime
				&& time.isSupported(ChronoField.NANO_OF_SECOND)
				&& Duration.between(storedTime, time).abs().compareTo(SECOND) < 0;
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
		if (isEmbedded(type)) {
			Object[] parts = parts(type, value);
			Object[] contents = new Object[parts.length];
			Arrays.setAll(contents, (i) -> content(partType(type, i), parts[i]));
			return Arrays.asList(contents);
		}
		return content(value);
	}

	@Nullable Object content(@Nullable Object value) {
		return this.content.of(value);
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

	/** How the database may have changed a value that this session has written. */
	enum Tolerance {

		NONE, ROUNDING, NORMALIZATION

	}

}
