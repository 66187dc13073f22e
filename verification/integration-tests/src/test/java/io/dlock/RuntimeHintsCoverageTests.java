package io.dlock;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import io.dlock.internal.actuate.DlockEndpoint;
import io.dlock.testing.ProjectFiles;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.aot.hint.TypeReference;
import org.springframework.aot.hint.predicate.RuntimeHintsPredicates;
import org.springframework.asm.ClassReader;
import org.springframework.asm.ClassVisitor;
import org.springframework.asm.Handle;
import org.springframework.asm.MethodVisitor;
import org.springframework.asm.SpringAsmInfo;
import org.springframework.beans.BeanUtils;
import org.springframework.beans.factory.aot.AotServices;
import org.springframework.context.annotation.ImportRuntimeHints;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Fails if the main code gains something that a native image does not find without a
 * hint. Resources and class names are checked against the hints. The target of a
 * reflective call is only known at runtime, so each one is listed in
 * {@code reflective-calls.txt}, along with the hint that covers it.
 */
class RuntimeHintsCoverageTests {

	private static final List<String> MODULES = List.of("modules/core", "modules/redis", "modules/transaction",
			"modules/jdbc", "modules/aop", "modules/jobs", "modules/actuator", "lock-autoconfigure");

	/** Classes that run only while an image is built. */
	private static final Pattern NOT_IN_IMAGE = Pattern.compile(".*(AotProcessor|RuntimeHints|StoreSelector).*");

	private static final Pattern CLASS_NAME = Pattern.compile("([a-z]\\w*\\.){2,}[A-Z][\\w$]*");

	private static final Pattern CLASS_LOOKUP = Pattern
		.compile("Class(Utils|Loader)?\\.(forName|isPresent|resolveClassName|loadClass)");

	private static final Pattern REFLECTIVE_CALL = Pattern.compile(String.join("|", CLASS_LOOKUP.pattern(),
			"Class(Utils)?\\.(get|has)(Declared|Static)?(Method|Field|Constructor|RecordComponent|Classes|Permitted).*",
			"Class(Loader)?\\.(get(System)?Resource.*|newInstance)", "Method\\.invoke", "Constructor\\.newInstance",
			"Field\\.[gs]et(Boolean|Byte|Char|Short|Int|Long|Float|Double)?",
			"ReflectionUtils\\.(find|get|set|invoke|doWith|accessible).*",
			"(DirectFieldAccessor|BeanWrapper(Impl)?|\\w*PropertyAccessor)\\.(<init>|[gs]etPropertyValue)",
			"(PropertyAccessorFactory|BeanUtils|MethodIntrospector|ServiceLoader|ResourceBundle|\\w+Elf)\\..*",
			"(ClassPathResource|ProxyFactory(Bean)?|SpelExpressionParser)\\.<init>", "Proxy\\.newProxyInstance",
			"\\w*(ResourceLoader|ResourcePatternResolver|ApplicationContext)\\.getResources?", "AopUtils\\.invoke.*",
			"\\w*MethodInvoker\\.invoke", "MethodHandles\\$Lookup\\..*", "Atomic\\w+FieldUpdater\\.newUpdater"));

	private static final RuntimeHints hints = new RuntimeHints();

	private static final List<RuntimeHintsRegistrar> registrars = new ArrayList<>();

	private static final List<String> resources = new ArrayList<>();

	private static final Map<String, Usage> classes = new TreeMap<>();

	@BeforeAll
	static void loadHints() {
		Stream<RuntimeHintsRegistrar> imported = Stream
			.of(DlockEndpoint.class.getAnnotation(ImportRuntimeHints.class).value())
			.map(BeanUtils::instantiateClass);
		Stream.concat(imported, AotServices.factories().load(RuntimeHintsRegistrar.class).stream())
			.filter((registrar) -> registrar.getClass().getName().startsWith("io.dlock."))
			.forEach(registrars::add);
		registrars.forEach((registrar) -> registrar.registerHints(hints, null));
	}

	@BeforeAll
	static void scanModules() throws IOException {
		for (String module : MODULES) {
			Path root = ProjectFiles.resolve(module + "/target/classes");
			try (Stream<Path> files = Files.walk(root)) {
				for (Path file : files.filter(Files::isRegularFile).toList()) {
					String name = file.getFileName().toString();
					if (!name.endsWith(".class")) {
						resources.add(root.relativize(file).toString().replace('\\', '/'));
					}
					else if (!NOT_IN_IMAGE.matcher(name).matches()) {
						Usage usage = classes.computeIfAbsent(name.replaceAll("[$.].*", ""), (key) -> new Usage(root));
						new ClassReader(Files.readAllBytes(file)).accept(usage, ClassReader.SKIP_DEBUG);
					}
				}
			}
		}
	}

	@Test
	void everyResourceHasHint() {
		assertThat(resources)
			.filteredOn((name) -> !name.matches("META-INF/(LICENSE|services/.*|(additional-)?spring.*)"))
			.isNotEmpty()
			.allMatch((name) -> RuntimeHintsPredicates.resource().forResource(name).test(hints), "has a resource hint");
	}

	/** The hint of another module does not count, because that module may be absent. */
	@Test
	void everyClassThatIsLookedUpByNameHasHintInItsModule() {
		assertThat(classes.values())
			.filteredOn((usage) -> usage.calls.stream().anyMatch(CLASS_LOOKUP.asMatchPredicate()))
			.isNotEmpty()
			.allSatisfy((usage) -> assertThat(usage.classNames)
				// ReactiveMethods only compares this name.
				.filteredOn((name) -> !name.equals("kotlinx.coroutines.flow.Flow"))
				.allMatch((name) -> RuntimeHintsPredicates.reflection()
					.onType(TypeReference.of(name))
					.test(hintsOf(usage.module)), "has a reflection hint in " + usage.module));
	}

	private static RuntimeHints hintsOf(Path module) {
		RuntimeHints moduleHints = new RuntimeHints();
		for (RuntimeHintsRegistrar registrar : registrars) {
			if (Files.exists(module.resolve(registrar.getClass().getName().replace('.', '/') + ".class"))) {
				registrar.registerHints(moduleHints, null);
			}
		}
		return moduleHints;
	}

	@Test
	void everyReflectiveCallIsAccountedFor() throws IOException {
		List<String> listed = Files
			.readAllLines(
					ProjectFiles.resolve("verification/integration-tests/src/test/resources/reflective-calls.txt"))
			.stream()
			.filter((line) -> !line.isEmpty() && !line.startsWith("#"))
			.toList();
		assertThat(classes.entrySet()
			.stream()
			.filter((entry) -> !entry.getValue().calls.isEmpty())
			.map((entry) -> entry.getKey() + ": "
					+ entry.getValue().calls.stream().sorted().collect(Collectors.joining(" "))))
			.as("Use a direct call, or register a hint in the module and update reflective-calls.txt")
			.containsExactlyInAnyOrderElementsOf(listed);
	}

	/** Collects the reflective calls and the class names in a class's code. */
	private static final class Usage extends ClassVisitor {

		private final List<String> calls = new ArrayList<>();

		private final List<String> classNames = new ArrayList<>();

		private final Path module;

		Usage(Path module) {
			super(SpringAsmInfo.ASM_VERSION);
			this.module = module;
		}

		private void addCall(String owner, String name) {
			String call = owner.substring(owner.lastIndexOf('/') + 1) + "." + name;
			if (REFLECTIVE_CALL.matcher(call).matches()) {
				this.calls.add(call);
			}
		}

		@Override
		public MethodVisitor visitMethod(int access, String method, String type, String signature, String[] thrown) {
			return new MethodVisitor(SpringAsmInfo.ASM_VERSION) {

				@Override
				public void visitMethodInsn(int opcode, String owner, String name, String descriptor,
						boolean isInterface) {
					addCall(owner, name);
				}

				@Override
				public void visitInvokeDynamicInsn(String name, String descriptor, Handle bootstrap,
						Object... arguments) {
					for (Object argument : arguments) {
						if (argument instanceof Handle reference) {
							addCall(reference.getOwner(), reference.getName());
						}
					}
				}

				@Override
				public void visitLdcInsn(Object constant) {
					if (constant instanceof String text && CLASS_NAME.matcher(text).matches()) {
						Usage.this.classNames.add(text);
					}
				}

			};
		}

	}

}
