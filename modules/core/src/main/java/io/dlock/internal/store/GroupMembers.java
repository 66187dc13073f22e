package io.dlock.internal.store;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The shared grants that hold a lock together, as part of its {@link StoredLock}. Like
 * those of the queue, their times stay {@linkplain StoredLock#TIME_FORMAT formatted}.
 * This class is not thread-safe.
 */
final class GroupMembers {

	private static final String CLAIMED = "holds";

	private static final String UNCLAIMED = "granted";

	private final Map<GrantId, Member> members = new LinkedHashMap<>();

	/**
	 * Adds the member that one of the {@link #lines()} describes.
	 * @return {@code false} if the line does not describe a member
	 */
	boolean tryRestore(String key, String line) {
		String[] fields = line.split(" ", 5); // A later version may append fields.
		boolean claimed = fields[1].equals(CLAIMED);
		if (!claimed && !fields[1].equals(UNCLAIMED)) {
			return false;
		}
		put(GrantId.parse(key, fields[0]), fields[3], claimed);
		return true;
	}

	/** Returns whether stored lines include a member, without parsing them all. */
	static boolean isListed(GrantId id, String lines) {
		String text = "\n" + lines;
		return text.contains("\n" + id + " " + CLAIMED) || text.contains("\n" + id + " " + UNCLAIMED);
	}

	/** Returns the stored form of each member. */
	Stream<String> lines() {
		return this.members.values().stream().map(Member::toString);
	}

	/**
	 * Adds or extends a member.
	 * @param claimed whether its instance learns of the grant, which is not the case in a
	 * handover
	 */
	void put(GrantId id, String expiresAt, boolean claimed) {
		this.members.put(id, new Member(id, expiresAt, claimed));
	}

	void remove(GrantId id) {
		this.members.remove(id);
	}

	void removeExpired(String now) {
		this.members.values().removeIf((member) -> !member.isAliveAt(now));
	}

	void clear() {
		this.members.clear();
	}

	boolean contains(GrantId id) {
		return this.members.containsKey(id);
	}

	int size() {
		return this.members.size();
	}

	List<GrantId> aliveAt(String time) {
		return this.members.values().stream().filter((member) -> member.isAliveAt(time)).map(Member::id).toList();
	}

	List<GrantId> unclaimed() {
		return this.members.values().stream().filter((member) -> !member.claimed).map(Member::id).toList();
	}

	Optional<String> firstExpiry() {
		return this.members.values().stream().map(Member::expiresAt).min(String::compareTo);
	}

	Optional<String> lastExpiry() {
		return this.members.values().stream().map(Member::expiresAt).max(String::compareTo);
	}

	private record Member(GrantId id, String expiresAt, boolean claimed) {

		boolean isAliveAt(String time) {
			return time.compareTo(this.expiresAt) < 0;
		}

		@Override
		public String toString() {
			return this.id + " " + (this.claimed ? CLAIMED : UNCLAIMED) + " until " + this.expiresAt;
		}

	}

}
