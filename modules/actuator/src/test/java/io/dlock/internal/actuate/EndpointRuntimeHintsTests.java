package io.dlock.internal.actuate;

import java.lang.reflect.RecordComponent;

import org.junit.jupiter.api.Test;

import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.predicate.RuntimeHintsPredicates;
import org.springframework.context.annotation.ClassPathScanningCandidateComponentProvider;

import static org.assertj.core.api.Assertions.assertThat;

/** Tests for {@link EndpointRuntimeHints}. */
class EndpointRuntimeHintsTests {

	@Test
	void everyResponseCanBeSerialized() {
		RuntimeHints hints = new RuntimeHints();
		new EndpointRuntimeHints().registerHints(hints, null);
		var scanner = new ClassPathScanningCandidateComponentProvider(false);
		scanner.addIncludeFilter((reader, factory) -> reader.getClassMetadata().getClassName().endsWith("Descriptor"));
		assertThat(scanner.findCandidateComponents(getClass().getPackageName())).isNotEmpty()
			.allSatisfy((descriptor) -> {
				for (RecordComponent component : Class.forName(descriptor.getBeanClassName()).getRecordComponents()) {
					assertThat(RuntimeHintsPredicates.reflection()
						.onMethodInvocation(component.getDeclaringRecord(), component.getName())).accepts(hints);
				}
			});
	}

}
