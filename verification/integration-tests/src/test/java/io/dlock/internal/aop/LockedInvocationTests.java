package io.dlock.internal.aop;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CancellationException;

import io.dlock.LossReason;
import io.dlock.internal.core.Admission;
import io.dlock.internal.core.LockRequest;
import io.dlock.internal.reactive.LockedSubscription;
import io.dlock.internal.testsupport.InMemoryLocks;
import io.micrometer.observation.ObservationRegistry;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.verifyNoInteractions;

/**
 * Tests for the failures of a {@link LockedInvocation} that a method cannot cause itself.
 */
class LockedInvocationTests {

	private final InMemoryLocks locks = new InMemoryLocks();

	private final LockRequest request = new LockRequest(List.of(this.locks.registry().obtain("work")),
			Duration.ofHours(1));

	private final MethodInvocation method = mock();

	@AfterEach
	void close() {
		this.locks.close();
	}

	@Test
	void stopBeforeStartSkipsMethodAndReleasesLock() throws InterruptedException {
		Admission admission = this.request.acquire();
		LockedInvocation invocation = new LockedInvocation(mock(), admission, admission.createContext(null, null),
				"test", () -> ObservationRegistry.NOOP);
		invocation.stop();
		assertThatExceptionOfType(CancellationException.class).isThrownBy(() -> invocation.invoke(this.method));
		verifyNoInteractions(this.method);
		assertThat(this.locks.registry().holder("work")).isEmpty();
	}

	@Test
	void failureToRecordOutcomeKeepsResultAndReleasesLock() throws Throwable {
		Admission admission = this.request.acquire();
		LockedInvocation invocation = new LockedInvocation(mock(), admission, admission.createContext(null, null),
				"test", () -> ObservationRegistry.NOOP) {

			@Override
			protected void onCompletion(@Nullable Throwable failure, @Nullable LossReason lossReason, boolean stopped) {
				throw new IllegalStateException("Not recorded");
			}

		};
		given(this.method.proceed()).willReturn("done");
		assertThat(invocation.invoke(this.method)).isEqualTo("done");
		assertThat(this.locks.registry().holder("work")).isEmpty();
	}

	@Test
	void failureToCreateReactiveInvocationReleasesLock() {
		assertThatIllegalStateException().isThrownBy(
				() -> LockedSubscription.acquiring(this.request, () -> null, false, (enclosing, admission, context) -> {
					throw new IllegalStateException("Not created");
				}).blockLast())
			.withMessage("Not created");
		assertThat(this.locks.registry().holder("work")).isEmpty();
	}

}
