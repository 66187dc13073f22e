package io.dlock.stacks.scenario;

import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.dlock.stacks.application.Shop;
import io.dlock.stacks.application.ShopApplication;
import org.slf4j.LoggerFactory;

import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;

/**
 * The instances of the application on one database, either with dlock or without it.
 */
final class Deployment implements AutoCloseable {

	private final Plan plan;

	private final boolean locked;

	private final List<String> properties;

	private final List<ConfigurableApplicationContext> instances = new ArrayList<>();

	private final ListAppender<ILoggingEvent> unfencedLog = new ListAppender<>();

	Deployment(Plan plan, boolean locked, List<String> urls, String otherUrl) {
		this.plan = plan;
		this.locked = locked;
		this.properties = new ArrayList<>(List.of("shop.name=" + plan.name(), "shop.url=" + urls.getFirst(),
				"shop.shard-urls=" + String.join(",", urls), "shop.other-url=" + otherUrl,
				"shop.redis-port=" + plan.redisPort(), "dlock.enabled=" + locked, "spring.application.name=shop",
				"spring.datasource.url=${shop.url}", "spring.datasource.username=dlock", "spring.main.banner-mode=off",
				"logging.level.root=warn"));
		this.properties.addAll(plan.properties());
		// The first instance resets the logging system, which would remove the appender.
		instance(0);
		this.unfencedLog.start();
		((Logger) LoggerFactory.getLogger("io.dlock.unfenced")).addAppender(this.unfencedLog);
	}

	/** Returns the shop of an instance, which is started on first use. */
	Shop instance(int index) {
		while (this.instances.size() <= index) {
			this.instances.add(new SpringApplicationBuilder(ShopApplication.class).registerShutdownHook(false)
				.properties(this.properties.toArray(String[]::new))
				.run());
		}
		return this.instances.get(index).getBean(Shop.class);
	}

	boolean isLocked() {
		return this.locked;
	}

	/** Makes the lock of an account expire in the store. */
	void expireLock(long account, AccountTable table) throws IOException, SQLException {
		if (this.locked && this.plan.locksInDatabase()) {
			table.expireLock(this.plan.name() + ":" + account);
			return;
		}
		try (Socket redis = new Socket(InetAddress.getLoopbackAddress(), this.plan.redisPort())) {
			String command = "DEL dlock:{%s:%s}\r\n".formatted(this.plan.name(), account);
			redis.getOutputStream().write(command.getBytes(StandardCharsets.UTF_8));
			String response = new String(redis.getInputStream().readNBytes(2), StandardCharsets.UTF_8);
			if (this.locked && !response.equals(":1")) {
				throw new IllegalStateException("The lock of account " + account + " was not held");
			}
		}
	}

	boolean hasWarnedOfUnfencedCommit() {
		return this.unfencedLog.list.stream().anyMatch((event) -> event.getLevel().equals(Level.WARN));
	}

	@Override
	public void close() {
		this.instances.reversed().forEach(ConfigurableApplicationContext::close);
	}

}
