package io.dlock.internal.diagnostics;

import java.util.List;

import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.SingletonWorker;
import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import io.dlock.internal.lifecycle.ApplicationBeans;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.aot.AotDetector;
import org.springframework.boot.autoconfigure.condition.ConditionEvaluationReport;
import org.springframework.boot.autoconfigure.condition.ConditionEvaluationReport.ConditionAndOutcomes;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.event.ContextRefreshedEvent;

/**
 * Warns if annotated methods are unprotected because dlock is disabled. It is registered
 * in {@code spring.factories} because dlock defines no beans in that case.
 */
class DisabledLocksWarning implements ApplicationListener<ContextRefreshedEvent> {

	private static final Logger logger = LoggerFactory.getLogger(DisabledLocksWarning.class);

	/** The listener also receives the events of child contexts. */
	private volatile boolean warned;

	@Override
	public void onApplicationEvent(ContextRefreshedEvent event) {
		if (this.warned || !(event.getApplicationContext() instanceof ConfigurableApplicationContext context)
				|| !isDisabled(context)) {
			return;
		}
		ApplicationBeans beans = new ApplicationBeans(context.getBeanFactory());
		List<String> unprotected = beans.methodsAnnotatedWith(WithLock.class.getName(), WithPermit.class.getName(),
				SingletonJob.class.getName());
		List<String> workers = beans.methodsAnnotatedWith(SingletonWorker.class.getName());
		if (unprotected.isEmpty() && workers.isEmpty()) {
			return;
		}
		this.warned = true;
		StringBuilder message = new StringBuilder("dlock is disabled (" + reason(context) + ")");
		if (!unprotected.isEmpty()) {
			message.append(". These methods run without a lock, on every instance: ")
				.append(String.join(", ", unprotected));
		}
		if (!workers.isEmpty()) {
			message.append(". These workers do not run: ").append(String.join(", ", workers));
		}
		logger.warn(message.toString());
	}

	/** With ahead-of-time processing, the value at build time is the one that counts. */
	private static boolean isDisabled(ConfigurableApplicationContext context) {
		boolean mayBeDisabled = AotDetector.useGeneratedArtifacts() || wasSkipped(context)
				|| !EnabledProperty.isEnabled(context.getEnvironment());
		return mayBeDisabled && !context.containsBean("dlockRegistrySettings");
	}

	private static String reason(ConfigurableApplicationContext context) {
		String current = Binder.get(context.getEnvironment()).bind("dlock.enabled", String.class).orElse("");
		return current.equalsIgnoreCase("false") ? "dlock.enabled=false"
				: "dlock.enabled was false when auto-configuration was evaluated, and later changes have no effect";
	}

	/**
	 * Returns whether the auto-configuration was skipped. A configuration server may have
	 * changed the property since then.
	 */
	private static boolean wasSkipped(ConfigurableApplicationContext context) {
		ConditionAndOutcomes outcomes = ConditionEvaluationReport.get(context.getBeanFactory())
			.getConditionAndOutcomesBySource()
			.get("io.dlock.autoconfigure.DlockAutoConfiguration");
		return outcomes != null && !outcomes.isFullMatch();
	}

}
