package io.dlock.internal.transaction;

import java.util.HashSet;
import java.util.Set;

import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link LateLockSite}.
 */
class LateLockSiteTests {

	@Test
	void setOfLoggedSitesIsBounded() {
		Set<LateLockSite> logged = new HashSet<>();
		for (int i = 0; i < 30_000; i++) {
			LateLockSite site = LateLockSite.of("transaction" + i, "account");
			assertThat(site.addTo(logged)).isTrue();
		}
		assertThat(logged).hasSizeLessThan(20_000);
	}

}
