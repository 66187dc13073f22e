package io.dlock.stacks;

import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests the rows of the {@link ProtectionTable}. {@link StackTests} tests its cells.
 */
class ProtectionTableTests {

	@Test
	void tableListsExactlyTheTestedStacks() {
		assertThat(ProtectionTable.stackNames())
			.containsExactlyInAnyOrderElementsOf(Stacks.ALL.stream().map(Stack::toString).toList());
	}

}
