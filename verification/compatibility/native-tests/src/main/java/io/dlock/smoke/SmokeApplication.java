package io.dlock.smoke;

import java.util.concurrent.Callable;

import io.dlock.annotation.WithLock;
import io.dlock.context.CurrentLock;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Lazy;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.SchedulingConfigurer;

/** Uses dlock as the documentation does, and declares no runtime hints. */
@SpringBootApplication
@EnableScheduling
public class SmokeApplication {

	public static void main(String[] args) {
		SpringApplication.run(SmokeApplication.class, args);
	}

	@Bean
	SchedulingConfigurer exportSchedule(BackgroundWork.ExportJob job) {
		return (tasks) -> tasks.addCronTask(job, "* * * * * *");
	}

	/** A deliberate mistake: the return type hides the class from AOT processing. */
	@Bean
	@Lazy
	Callable<String> undeclared() {
		return new Undeclared();
	}

	static class Undeclared implements Callable<String> {

		@Override
		@WithLock("undeclared")
		public String call() {
			return CurrentLock.lease().key();
		}

	}

}
