package io.dlock.autoconfigure;

import java.util.Optional;
import java.util.concurrent.CountDownLatch;

import javax.sql.DataSource;

import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.annotation.SingletonJob;
import io.dlock.context.CurrentLock;
import io.dlock.event.LockAcquiredEvent;
import io.dlock.testing.application.TestApplication;

import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.autoconfigure.ssl.SslAutoConfiguration;
import org.springframework.boot.autoconfigure.task.TaskSchedulingAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.jdbc.DataSourceBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.context.event.EventListener;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

/**
 * Application for ahead-of-time processing. It exercises dlock's features, prints the
 * results and exits.
 */
@Configuration(proxyBeanMethods = false)
@EnableScheduling
@ImportAutoConfiguration({ DlockAutoConfiguration.class, SslAutoConfiguration.class,
		TaskSchedulingAutoConfiguration.class, DataRedisAutoConfiguration.class })
@Import({ AheadOfTimeApplication.Listener.class, AheadOfTimeApplication.ScheduledJob.class,
		AheadOfTimeApplication.OrderJob.class })
public class AheadOfTimeApplication {

	private static final CountDownLatch DONE = new CountDownLatch(2);

	public static void main(String[] args) throws InterruptedException {
		try (ConfigurableApplicationContext context = TestApplication.builder(AheadOfTimeApplication.class)
			.properties("dlock.leader-election.keys=adm", "dlock.command-timeout=20s")
			.run(args)) {
			DONE.await();
			OrderJob orders = context.getBean(OrderJob.class);
			LockRegistry locks = context.getBean(LockRegistry.class);
			System.out.println("order: " + orders.run(new Order(new Customer(42)), "EU"));
			try (Lease lease = locks.obtain("orders:EU:42").acquire()) {
				System.out.println("order without the lock: " + orders.run(new Order(new Customer(42)), "EU"));
			}
		}
	}

	@Bean
	DataSource dataSource() {
		return DataSourceBuilder.create().url("jdbc:h2:mem:orders").build();
	}

	record Order(Customer customer) {

	}

	record Customer(long id) {

	}

	static class Listener {

		@EventListener(condition = "#event.key == 'adm'")
		void lead(LockAcquiredEvent event) {
			System.out.println("leads " + event.getKey());
			DONE.countDown();
		}

	}

	static class ScheduledJob {

		@SingletonJob("hourly")
		@Scheduled(fixedRate = 3_600_000)
		void run() {
			System.out.println("scheduled: " + CurrentLock.lease().key());
			DONE.countDown();
		}

	}

	static class OrderJob {

		@SingletonJob(key = "orders:#{#region.strip()}:#{#order.customer.id}")
		Optional<String> run(Order order, String region) {
			return Optional.of(CurrentLock.lease().key());
		}

	}

}
