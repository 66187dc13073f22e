package io.dlock.internal.job.scheduling;

import java.lang.reflect.Method;

import io.micrometer.observation.ObservationRegistry;

import org.springframework.aop.support.AopUtils;
import org.springframework.scheduling.SchedulingAwareRunnable;
import org.springframework.scheduling.support.ScheduledMethodRunnable;
import org.springframework.util.ClassUtils;

/**
 * Presents one of dlock's wrappers to the scheduler as the method that it runs.
 * OpenTelemetry's agent names its spans after the task that the scheduler receives, so
 * all tasks would otherwise share the name of the wrapper.
 */
final class NamedTask extends ScheduledMethodRunnable {

	private static final Method RUN = ClassUtils.getMethod(Runnable.class, "run");

	/** Declared as a {@link Runnable} for {@link JobTask#unwrap}. */
	private final Runnable wrapper;

	private NamedTask(SchedulingAwareRunnable wrapper, Object target, Method method) {
		super(target, method, wrapper.getQualifier(), () -> ObservationRegistry.NOOP);
		this.wrapper = wrapper;
	}

	/** Names a wrapper after the application's unwrapped task. */
	static NamedTask of(SchedulingAwareRunnable wrapper, Runnable task) {
		if (task instanceof ScheduledMethodRunnable method) {
			return new NamedTask(wrapper, method.getTarget(), method.getMethod());
		}
		return new NamedTask(wrapper, task, findRunMethod(task));
	}

	private static Method findRunMethod(Runnable task) {
		try {
			return ClassUtils.getMostSpecificMethod(RUN, AopUtils.getTargetClass(task));
		}
		catch (LinkageError ex) {
			return RUN; // The class refers to a missing optional dependency.
		}
	}

	@Override
	public void run() {
		this.wrapper.run();
	}

	@Override
	public String toString() {
		return this.wrapper.toString();
	}

}
