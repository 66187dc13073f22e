package io.dlock.autoconfigure;

import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.ImportSelector;
import org.springframework.core.type.AnnotationMetadata;

/**
 * Rejects a component scan of this package, which would register the configurations of
 * all stores. Nothing imports this class, so only a scan can find it.
 */
@Configuration(proxyBeanMethods = false)
@Import(ComponentScanDetector.FailingSelector.class)
class ComponentScanDetector {

	/**
	 * Not a condition, because other scanners, such as MyBatis's, also evaluate
	 * conditions.
	 */
	static class FailingSelector implements ImportSelector {

		@Override
		public String[] selectImports(AnnotationMetadata importing) {
			throw new IllegalStateException(
					"The application's component scan includes io.dlock, which must be loaded only"
							+ " through auto-configuration. Limit scanBasePackages or @ComponentScan to the application's own packages,"
							+ " or exclude dlock with @Filter(type = FilterType.REGEX, pattern = \"io[.]dlock[.].*\")");
		}

	}

}
