package io.dlock.documentation;

import java.io.IOException;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

import javax.tools.JavaCompiler;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;

import io.dlock.documentation.Documentation.Snippet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that the Java snippets of the documentation compile. The marker of a snippet
 * specifies whether it is a whole file, members of a class, statements, or an excerpt
 * from a tested class in {@code io.dlock.recipes}.
 */
class JavaSnippetTests {

	private static final Pattern TYPE = Pattern.compile("(?m)^(?:public )?(?:class|interface|record) (\\w+)");

	private static final String EXCERPT = "java: excerpt ";

	/** Declarations that the snippets use but do not contain. */
	private static final String SHOP = """
			abstract class Shop {
				LockRegistry locks;
				Executor executor;
				org.slf4j.Logger log;
				Order order;
				org.springframework.data.repository.CrudRepository<Order, Long> orders;
				String tenant;
				Store store;
				Accounts accounts;
				Imports imports;
				Invoices invoices;
				Tenants tenants;
				Report report;
				Alerts alerts;
				Catalog catalog;
				Jobs jobs;
				RedissonClient redisson;
				RedisLockRegistry registry;
				JobRepository jobRepository;
				JobOperator jobOperator;
				Job invoicesJob;
				FailedEventPublications failedEvents;

				record Order(long id) { void markShipped() { } }
				record Receipt(long id) { }
				interface Store {
					Receipt pay(Order order);
					Mono<Receipt> payLater(Order order);
					void ship(long id);
					List<Order> open();
				}
				interface Accounts {
					void transfer(long from, long to, long cents);
				}
				interface Catalog {
					void buildIndexIfMissing();
					void export();
					void replace();
				}
				interface Imports {
					void consumeUntilInterrupted() throws InterruptedException;
					void importNext() throws InterruptedException;
					void start();
					void start(Lease lease);
					CompletableFuture<Integer> startAsync(String tenant);
					void stop();
				}
				interface Invoices {
					void send();
					void send(String customer, LocalDate day);
					List<String> customersWithout(LocalDate day);
					List<String> customersWithout(LocalDate day, String tenant);
				}
				interface Tenants {
					List<String> all();
					void sendInvoices(String tenant);
				}
				interface Report {
					void write();
				}
				interface Alerts {
					void send(String text);
				}
				interface Jobs {
					void nightlyReport();
					void dailyInvoices();
				}
			}
			""";

	private static final String IMPORTS = """
			import java.lang.annotation.*;
			import java.time.*;
			import java.util.*;
			import java.util.concurrent.*;
			import java.util.concurrent.locks.Lock;
			import javax.sql.DataSource;
			import com.zaxxer.hikari.HikariDataSource;
			import io.dlock.*;
			import io.dlock.annotation.*;
			import io.dlock.context.*;
			import io.dlock.event.*;
			import io.dlock.reactive.ReactiveLocks;
			import io.dlock.test.TestLocks;
			import jakarta.annotation.PostConstruct;
			import jakarta.annotation.Resource;
			import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
			import org.junit.jupiter.api.*;
			import org.redisson.api.RLock;
			import org.redisson.api.RedissonClient;
			import org.springframework.amqp.rabbit.annotation.RabbitListener;
			import org.springframework.batch.core.BatchStatus;
			import org.springframework.batch.core.job.*;
			import org.springframework.batch.core.job.parameters.*;
			import org.springframework.batch.core.launch.JobOperator;
			import org.springframework.batch.core.repository.JobRepository;
			import org.springframework.beans.factory.annotation.*;
			import org.springframework.boot.cache.autoconfigure.RedisCacheManagerBuilderCustomizer;
			import org.springframework.boot.context.properties.ConfigurationProperties;
			import org.springframework.boot.test.context.SpringBootTest;
			import org.springframework.context.annotation.Bean;
			import org.springframework.context.event.EventListener;
			import org.springframework.core.annotation.AliasFor;
			import org.springframework.dao.ConcurrencyFailureException;
			import org.springframework.data.redis.cache.RedisCacheWriter;
			import org.springframework.data.redis.cache.RedisCacheWriter.RedisCacheWriterConfigurer;
			import org.springframework.data.redis.connection.RedisConnectionFactory;
			import org.springframework.http.HttpStatus;
			import org.springframework.integration.redis.util.RedisLockRegistry;
			import org.springframework.kafka.annotation.KafkaListener;
			import org.springframework.kafka.listener.DefaultErrorHandler;
			import org.springframework.modulith.events.*;
			import org.springframework.resilience.annotation.Retryable;
			import org.springframework.scheduling.annotation.*;
			import org.springframework.scheduling.support.CronTrigger;
			import org.springframework.stereotype.Component;
			import org.springframework.test.context.bean.override.mockito.MockitoBean;
			import org.springframework.transaction.annotation.Transactional;
			import org.springframework.util.backoff.*;
			import org.springframework.web.bind.annotation.*;
			import org.springframework.test.context.*;
			import org.testcontainers.containers.GenericContainer;
			import org.testcontainers.junit.jupiter.*;
			import reactor.core.publisher.Mono;
			import reactor.core.scheduler.Schedulers;
			import static org.assertj.core.api.Assertions.*;
			import static org.mockito.Mockito.*;

			""";

	@TempDir
	private Path folder;

	@Test
	void everySnippetCompiles() throws IOException {
		List<Snippet> snippets = Documentation.snippets("java")
			.stream()
			.filter((snippet) -> !snippet.marker().startsWith(EXCERPT))
			.toList();
		assertThat(snippets).hasSizeGreaterThan(20);
		assertThat(errors(snippets)).isEmpty();
	}

	@Test
	void everyExcerptMatchesItsSource() {
		assertThat(Documentation.snippets("java")).filteredOn((snippet) -> snippet.marker().startsWith(EXCERPT))
			.isNotEmpty()
			.allSatisfy((snippet) -> {
				String file = snippet.marker().substring(EXCERPT.length()) + ".java";
				assertThat(Documentation.read(Path.of("src/test/java/io/dlock/recipes", file)))
					.containsIgnoringWhitespaces(snippet.text());
			});
	}

	@Test
	void invalidSnippetIsReported() throws IOException {
		assertThat(errors(List.of(new Snippet("here.md:1", "java: statements", "locks.lock(\"adm\");"))))
			.contains("here_md_1", "lock(String)");
	}

	/**
	 * Compiles all snippets together, because each compiler invocation takes a second.
	 */
	private String errors(List<Snippet> snippets) throws IOException {
		Files.writeString(this.folder.resolve("Shop.java"), IMPORTS + SHOP);
		snippets.forEach(this::write);
		JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
		StringWriter errors = new StringWriter();
		try (StandardJavaFileManager files = compiler.getStandardFileManager(null, null, StandardCharsets.UTF_8);
				Stream<Path> sources = Files.list(this.folder)) {
			compiler
				.getTask(errors, files, null, List.of("-proc:none", "-nowarn", "-d", this.folder.toString()), null,
						files.getJavaFileObjectsFromPaths(sources.toList()))
				.call();
		}
		return errors.toString();
	}

	private void write(Snippet snippet) {
		// The shop's Order class would hide an import of the annotation.
		String text = snippet.text().replace("@Order(", "@org.springframework.core.annotation.Order(");
		String name = snippet.location().replaceAll("\\W", "_");
		String source = switch (snippet.marker()) {
			case "java: file" -> text;
			case "java: members" -> IMPORTS + "abstract class " + name + " extends Shop {\n" + text + "}";
			case "java: statements" ->
				IMPORTS + "abstract class " + name + " extends Shop { void run() throws Exception {\n" + text + "} }";
			default -> throw new IllegalArgumentException(snippet + " needs a marker like <!-- java: members -->");
		};
		Matcher type = TYPE.matcher(source);
		String file = (snippet.marker().equals("java: file") && type.find()) ? type.group(1) : name;
		try {
			Files.writeString(this.folder.resolve(file + ".java"), source);
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
	}

}
