package io.dlock.internal.diagnostics;

import io.dlock.annotation.WithLock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.aot.generate.GenerationContext;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.predicate.RuntimeHintsPredicates;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.boot.autoconfigure.AutoConfigurationPackages;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;

/** Tests for {@link UndeclaredBeanClassAotProcessor}. */
@ExtendWith(OutputCaptureExtension.class)
class UndeclaredBeanClassAotProcessorTests {

	@ParameterizedTest
	@ValueSource(classes = { Runnable.class, Shipping.class })
	void classIsReportedUnlessBeanDeclaresIt(Class<?> declared, CapturedOutput output) {
		DefaultListableBeanFactory beans = new DefaultListableBeanFactory();
		beans.registerBeanDefinition("shipping", new RootBeanDefinition(declared));
		RuntimeHints hints = process(beans);
		boolean hidden = declared != Shipping.class;
		assertThat(output.getAll().contains(Shipping.class.getName())).isEqualTo(hidden);
		assertThat(RuntimeHintsPredicates.reflection().onType(Shipping.class).test(hints)).isEqualTo(hidden);
	}

	@Test
	void classThatCannotBeLoadedIsSkipped(CapturedOutput output) {
		DefaultListableBeanFactory beans = new DefaultListableBeanFactory();
		beans.setBeanClassLoader(new FilteredClassLoader(Shipping.class));
		process(beans);
		assertThat(output).doesNotContain(Shipping.class.getName());
	}

	private RuntimeHints process(DefaultListableBeanFactory beans) {
		AutoConfigurationPackages.register(beans, getClass().getPackageName());
		RuntimeHints hints = new RuntimeHints();
		new UndeclaredBeanClassAotProcessor().processAheadOfTime(beans)
			.applyTo(mock(GenerationContext.class, (call) -> hints), null);
		return hints;
	}

	/** A scanner has no bean factory with which to evaluate this condition. */
	@ConditionalOnMissingBean(Runnable.class)
	static class ImportedFallback {

		@WithLock
		void ship() {
		}

	}

	static class Shipping implements Runnable {

		@Override
		@WithLock
		public void run() {
		}

	}

}
