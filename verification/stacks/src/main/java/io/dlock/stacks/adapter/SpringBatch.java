package io.dlock.stacks.adapter;

import java.util.List;
import java.util.function.Consumer;

import io.dlock.stacks.application.Batch;
import io.dlock.stacks.application.Transfer;

import org.springframework.batch.core.BatchStatus;
import org.springframework.batch.core.job.JobExecution;
import org.springframework.batch.core.job.JobExecutionException;
import org.springframework.batch.core.job.builder.JobBuilder;
import org.springframework.batch.core.job.parameters.JobParameters;
import org.springframework.batch.core.launch.JobOperator;
import org.springframework.batch.core.repository.JobRepository;
import org.springframework.batch.core.step.Step;
import org.springframework.batch.core.step.builder.StepBuilder;
import org.springframework.batch.infrastructure.item.support.ListItemReader;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.util.CollectionUtils;

/**
 * Runs a batch as one chunk of a Spring Batch step that skips any exception.
 */
public class SpringBatch implements Batch {

	private final JobRepository repository;

	private final JobOperator operator;

	private final PlatformTransactionManager manager;

	SpringBatch(JobRepository repository, JobOperator operator, PlatformTransactionManager manager) {
		this.repository = repository;
		this.operator = operator;
		this.manager = manager;
	}

	@Override
	public void run(List<Transfer> items, Consumer<Transfer> processor) {
		Step step = new StepBuilder("book", this.repository).<Transfer, Transfer>chunk(items.size())
			.transactionManager(this.manager)
			.reader(new ListItemReader<>(items))
			.processor((item) -> {
				processor.accept(item);
				return item;
			})
			.writer((_) -> {
			})
			.faultTolerant()
			.skip(RuntimeException.class)
			.skipLimit(items.size())
			.build();
		JobExecution execution = start(step);
		if (execution.getStatus() != BatchStatus.COMPLETED) {
			throw new IllegalStateException("The job ended as " + execution.getStatus(),
					CollectionUtils.firstElement(execution.getAllFailureExceptions()));
		}
	}

	private JobExecution start(Step step) {
		try {
			return this.operator.start(new JobBuilder("book", this.repository).start(step).build(),
					new JobParameters());
		}
		catch (JobExecutionException ex) {
			throw new IllegalStateException(ex);
		}
	}

}
