package io.dlock.internal.hibernate;

import java.util.Collections;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Function;

import org.hibernate.LockMode;
import org.hibernate.SessionEventListener;
import org.hibernate.SessionFactory;
import org.hibernate.SessionFactoryObserver;
import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.engine.spi.SessionFactoryImplementor;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.engine.spi.Status;
import org.hibernate.event.service.spi.EventListenerRegistry;
import org.hibernate.event.spi.AutoFlushEvent;
import org.hibernate.event.spi.AutoFlushEventListener;
import org.hibernate.event.spi.EventType;
import org.hibernate.event.spi.FlushEntityEvent;
import org.hibernate.event.spi.FlushEntityEventListener;
import org.hibernate.event.spi.LoadEventListener;
import org.hibernate.event.spi.PostLoadEventListener;
import org.jspecify.annotations.Nullable;

/**
 * Tells a {@link SessionGuard} what its session loads, queries and writes. The guard must
 * also know the writes that precede a lock, so this runs in every session, and does only
 * a constant amount of work per event until a lock is acquired.
 */
@SuppressWarnings("serial") // A session does not serialize its listeners.
final class SessionEvents implements SessionEventListener {

	private static final Map<SessionFactoryImplementor, Boolean> factories = Collections
		.synchronizedMap(new WeakHashMap<>());

	/** The open sessions. Hibernate has listeners for entities only per factory. */
	private static final Map<SessionImplementor, SessionEvents> sessions = new ConcurrentHashMap<>();

	private final SessionImplementor session;

	private final SessionGuard guard;

	/** Whether the next statement is a JPQL or criteria query. */
	private boolean queryAnnounced;

	private SessionEvents(SessionImplementor session, SessionGuard guard) {
		this.session = session;
		this.guard = guard;
	}

	/** Returns the guard of a session, which is created on first use. */
	static SessionGuard guardOf(SessionImplementor session, Function<SessionImplementor, SessionGuard> newGuard) {
		SessionEvents events = sessions.get(session);
		if (events == null) {
			factories.computeIfAbsent(session.getFactory(), SessionEvents::listenTo);
			events = new SessionEvents(session, newGuard.apply(session));
			session.addEventListeners(events);
			sessions.put(session, events);
		}
		return events.guard;
	}

	private static boolean listenTo(SessionFactoryImplementor factory) {
		// A session that is never closed must not keep its application alive.
		factory.addObserver(new SessionFactoryObserver() {

			@Override
			public void sessionFactoryClosed(SessionFactory closed) {
				sessions.keySet().removeIf((session) -> factory.equals(session.getFactory()));
			}

		});
		EventListenerRegistry registry = factory.getEventEngine().getListenerRegistry();
		registry.getEventListenerGroup(EventType.POST_LOAD)
			.appendListener((PostLoadEventListener) (event) -> forward(event.getSession(),
					(events) -> events.guard.onLoad(event.getEntity())));
		registry.getEventListenerGroup(EventType.LOAD).appendListener((LoadEventListener) (event, type) -> {
			if (type == LoadEventListener.GET && event.getResult() != null) {
				forward(event.getSession(), (events) -> events.guard.onFind(event.getResult()));
			}
		});
		registry.getEventListenerGroup(EventType.AUTO_FLUSH)
			.appendListener((AutoFlushEventListener) (event) -> forward(event.getSession(),
					(events) -> events.beforeStatement(event)));
		registry.getEventListenerGroup(EventType.FLUSH_ENTITY)
			.appendListener((FlushEntityEventListener) SessionEvents::onFlush);
		return true;
	}

	private static void onFlush(FlushEntityEvent event) {
		EntityEntry entry = event.getEntityEntry();
		int[] dirty = event.getDirtyProperties();
		if ((dirty != null && dirty.length > 0) || entry.getStatus() == Status.DELETED || !entry.isExistsInDatabase()) {
			forward(event.getSession(), (events) -> events.guard.onWrite(event.getEntity(), entry, dirty));
		}
		else if (entry.getLockMode() == LockMode.WRITE) {
			// An entity with an identity column is inserted without a flush.
			EntityRecord.of(entry).onWrite();
		}
	}

	private static void forward(@Nullable SessionImplementor session, Consumer<SessionEvents> action) {
		SessionEvents events = (session != null) ? sessions.get(session) : null;
		try {
			if (events != null) {
				action.accept(events);
			}
		}
		catch (LinkageError ex) {
			SessionGuard.warn("any type", "dlock does not support this version of Hibernate", ex);
		}
	}

	@Override
	public void prePartialFlushStart() {
		this.queryAnnounced = true;
	}

	/**
	 * Hibernate fires the same event before a query and before a bulk update. However, it
	 * announces only the former, and schedules a cleanup of its caches for the latter.
	 */
	private void beforeStatement(AutoFlushEvent event) {
		boolean query = this.queryAnnounced || !event.getSession().getActionQueue().hasAfterTransactionActions();
		this.queryAnnounced = false;
		if (query) {
			this.guard.onQuery(event.getQuerySpaces());
		}
		else {
			this.guard.onBulkUpdate(event.getQuerySpaces());
		}
	}

	@Override
	public void transactionCompletion(boolean successful) {
		this.guard.afterCompletion();
	}

	@Override
	public void end() {
		sessions.remove(this.session);
	}

}
