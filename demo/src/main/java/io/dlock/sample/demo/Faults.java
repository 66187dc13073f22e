package io.dlock.sample.demo;

import java.util.List;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.context.event.ApplicationStartedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.dao.DuplicateKeyException;
import org.springframework.http.HttpStatus;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.stereotype.Component;
import org.springframework.web.server.ResponseStatusException;

/**
 * The kills and pauses that are under way. The affected instance cannot report them, so
 * they are in the database, from which the others tell every page.
 */
@Component
class Faults {

	/** The exit status of an instance that has been killed from the page. */
	static final int KILLED = 137;

	private final JdbcClient jdbc;

	private final String instanceName;

	Faults(JdbcClient jdbc, @Value("${dlock.instance-id}") String instanceName) {
		this.jdbc = jdbc;
		this.instanceName = instanceName;
	}

	/** Records a fault of this instance, or responds with a conflict if it has one. */
	void begin(Kind kind) {
		try {
			this.jdbc.sql("INSERT INTO demo_fault (instance, kind) VALUES (?, ?)")
				.params(this.instanceName, kind.name())
				.update();
		}
		catch (DuplicateKeyException ex) {
			throw new ResponseStatusException(HttpStatus.CONFLICT, "The instance is about to pause or exit", ex);
		}
	}

	@EventListener(ApplicationStartedEvent.class)
	void end() {
		this.jdbc.sql("DELETE FROM demo_fault WHERE instance = ?").param(this.instanceName).update();
	}

	List<Fault> findAll() {
		String sql = "SELECT instance, kind, DATEDIFF(MILLISECOND, began_at, CURRENT_TIMESTAMP) AS age_millis FROM demo_fault";
		return this.jdbc.sql(sql).query(Fault.class).list();
	}

	enum Kind {

		KILL, PAUSE

	}

	record Fault(String instance, Kind kind, long ageMillis) {
	}

}
