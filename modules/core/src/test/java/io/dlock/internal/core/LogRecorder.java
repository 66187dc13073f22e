package io.dlock.internal.core;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Predicate;
import java.util.stream.Stream;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import org.slf4j.LoggerFactory;

/**
 * Records the log messages of some classes as {@code LEVEL message}. Loggers are global,
 * so they also receive the leaks and late messages of earlier tests.
 */
final class LogRecorder extends AppenderBase<ILoggingEvent> implements AutoCloseable {

	private final List<Logger> loggers;

	private final List<ILoggingEvent> events = new CopyOnWriteArrayList<>();

	private final Predicate<ILoggingEvent> filter;

	private LogRecorder(List<Logger> loggers, Predicate<ILoggingEvent> filter) {
		this.loggers = loggers;
		this.filter = filter;
	}

	/** Records the calling thread, on which a {@link RegistryFixture} runs everything. */
	static LogRecorder of(Class<?>... types) {
		Thread caller = Thread.currentThread();
		return attach((event) -> Thread.currentThread().equals(caller), types);
	}

	/** Records the leaks of all keys with a prefix, which must be unique to the test. */
	static LogRecorder ofLeaks(String keyPrefix) {
		return attach((event) -> event.getFormattedMessage().contains(keyPrefix), LeaseHandle.class);
	}

	/** Records every thread, so the classes must be silent once a registry stops. */
	static LogRecorder ofAllThreads(Class<?>... types) {
		return attach((event) -> true, types);
	}

	private static LogRecorder attach(Predicate<ILoggingEvent> filter, Class<?>... types) {
		LogRecorder recorder = new LogRecorder(
				Stream.of(types).map((type) -> (Logger) LoggerFactory.getLogger(type)).toList(), filter);
		recorder.start();
		recorder.loggers.forEach((logger) -> logger.addAppender(recorder));
		return recorder;
	}

	List<String> lines() {
		return this.events.stream().map((event) -> event.getLevel() + " " + event.getFormattedMessage()).toList();
	}

	@Override
	protected void append(ILoggingEvent event) {
		if (this.filter.test(event)) {
			this.events.add(event);
		}
	}

	@Override
	public void close() {
		this.loggers.forEach((logger) -> logger.detachAppender(this));
		stop();
	}

}
