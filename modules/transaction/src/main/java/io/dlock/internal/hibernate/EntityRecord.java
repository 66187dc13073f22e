package io.dlock.internal.hibernate;

import java.util.BitSet;

import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.engine.spi.EntityEntryExtraState;
import org.jspecify.annotations.Nullable;

/**
 * What a {@link SessionGuard} knows about one entity. It is attached to Hibernate's entry
 * for that entity, so it disappears when the session is cleared. Times are those of the
 * guard's logical clock. Confined to the session's thread.
 */
final class EntityRecord implements EntityEntryExtraState {

	private static final BitSet NONE = new BitSet(0);

	private long loadedAt;

	private long verifiedAt;

	/** The attributes that differed from the row at {@link #verifiedAt}. */
	private BitSet outdated = NONE;

	/** Whether that difference may stem from the session's own write. */
	private boolean ambiguous;

	private boolean written;

	private @Nullable EntityEntryExtraState next;

	static EntityRecord of(EntityEntry entry) {
		EntityRecord record = entry.getExtraState(EntityRecord.class);
		if (record == null) {
			record = new EntityRecord();
			entry.addExtraState(record);
		}
		return record;
	}

	void onLoad(long now) {
		this.loadedAt = now;
		this.written = false;
		onCompare(now, NONE, false);
	}

	void onCompare(long now, BitSet outdated, boolean ambiguous) {
		this.verifiedAt = now;
		this.outdated = outdated;
		this.ambiguous = ambiguous;
	}

	void onWrite() {
		this.written = true;
	}

	boolean wasLoadedBefore(long time) {
		return this.loadedAt < time;
	}

	boolean wasVerifiedBefore(long time) {
		return this.verifiedAt < time;
	}

	boolean isWritten() {
		return this.written;
	}

	boolean isAmbiguous() {
		return this.ambiguous;
	}

	BitSet outdated() {
		return this.outdated;
	}

	@Override
	public void addExtraState(EntityEntryExtraState state) {
		if (this.next == null) {
			this.next = state;
		}
		else {
			this.next.addExtraState(state);
		}
	}

	@Override
	public <T extends EntityEntryExtraState> @Nullable T getExtraState(Class<T> type) {
		return (this.next == null || type.isInstance(this.next)) ? type.cast(this.next) : this.next.getExtraState(type);
	}

}
