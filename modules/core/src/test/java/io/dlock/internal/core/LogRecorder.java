package io.dlock.internal.core;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import org.slf4j.LoggerFactory;

/**
 * Records the log messages of some classes as {@code LEVEL message}.
 */
final class LogRecorder extends AppenderBase<ILoggingEvent> implements AutoCloseable {

	private final List<Logger> loggers;

	private final List<ILoggingEvent> events = new CopyOnWriteArrayList<>();

	private LogRecorder(List<Logger> loggers) {
		this.loggers = loggers;
	}

	static LogRecorder of(Class<?>... types) {
		LogRecorder recorder = new LogRecorder(
				Stream.of(types).map((type) -> (Logger) LoggerFactory.getLogger(type)).toList());
		recorder.start();
		recorder.loggers.forEach((logger) -> logger.addAppender(recorder));
		return recorder;
	}

	List<String> lines() {
		return this.events.stream().map((event) -> event.getLevel() + " " + event.getFormattedMessage()).toList();
	}

	@Override
	protected void append(ILoggingEvent event) {
		this.events.add(event);
	}

	@Override
	public void close() {
		this.loggers.forEach((logger) -> logger.detachAppender(this));
		stop();
	}

}
