package io.dlock.stacks.scenario;

import java.io.Serializable;
import java.util.Map;
import java.util.Objects;

/**
 * The outcomes of a stack on one database.
 *
 * @param control the outcomes with {@code dlock.enabled=false}
 * @param warned whether dlock has warned that commits are not fenced
 */
public record Report(Map<Scenario, Outcome> locked, Map<Scenario, Outcome> control,
		boolean warned) implements Serializable {

	public Outcome locked(Scenario scenario) {
		return Objects.requireNonNull(this.locked.get(scenario));
	}

	public Outcome control(Scenario scenario) {
		return Objects.requireNonNull(this.control.get(scenario));
	}

}
