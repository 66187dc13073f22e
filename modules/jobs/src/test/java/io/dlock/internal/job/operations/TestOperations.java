package io.dlock.internal.job.operations;

import java.time.Instant;
import java.util.List;

import io.dlock.internal.job.definition.JobCatalog;
import io.dlock.internal.job.definition.JobDefinition;
import io.dlock.internal.job.definition.TestPolicies;
import io.dlock.internal.job.execution.ExecutionClaimer;
import io.dlock.internal.job.history.JobPause;

import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;

/**
 * Takes the poller's steps for the tests of other packages.
 */
public final class TestOperations {

	private TestOperations() {
	}

	public static boolean markOverdueLogged(ExecutionClaimer claimer, JobDefinition job, Instant since) {
		JobCatalog jobs = mock();
		given(jobs.all()).willReturn(List.of(job));
		return new JobOperations(jobs, claimer, mock(), mock()).markOverdueLogged(new JobReport(job.name(), job.key(),
				null, TestPolicies.defaults(), false, null, since, null, JobPause.NONE, null, null));
	}

}
