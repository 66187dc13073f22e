package io.dlock.smoke;

import java.util.concurrent.CountDownLatch;

import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.SingletonWorker;
import io.dlock.context.CurrentJob;
import io.dlock.event.LockAcquiredEvent;
import io.dlock.event.LockEvent;
import io.dlock.event.LockLostEvent;
import io.dlock.event.LockReleasedEvent;
import reactor.core.publisher.Mono;

import org.springframework.context.event.EventListener;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

/** The README's quick start, further jobs and a worker, which print what they do. */
@Component
class BackgroundWork {

	@EventListener(LockAcquiredEvent.class)
	void onAcquired(LockAcquiredEvent event) {
		System.out.println("Acquired " + event.getKey());
	}

	@EventListener({ LockReleasedEvent.class, LockLostEvent.class })
	void onEnded(LockEvent event) {
		System.out.println("No longer holding " + event.getKey());
	}

	@EventListener(condition = "#event.key == 'imports'")
	void onElected(LockAcquiredEvent event) {
		System.out.println("Elected");
	}

	@SingletonJob("report")
	@Scheduled(cron = "* * * * * *", zone = "UTC")
	void writeReport() {
		System.out.println("Job report " + CurrentJob.scheduledTime());
	}

	@SingletonJob(name = "yearly")
	@Scheduled(cron = "0 0 0 1 1 *", zone = "Asia/Tokyo")
	Mono<Void> closeYear() {
		return Mono.fromRunnable(() -> System.out.println("Job yearly"));
	}

	@Component
	static class ExportJob implements Runnable {

		@Override
		@SingletonJob("export")
		public void run() {
			System.out.println("Job export " + CurrentJob.scheduledTime());
		}

	}

	@Component
	static class Relay {

		@SingletonWorker("relay")
		void relay() throws InterruptedException {
			System.out.println("Relaying");
			new CountDownLatch(1).await();
		}

	}

}
