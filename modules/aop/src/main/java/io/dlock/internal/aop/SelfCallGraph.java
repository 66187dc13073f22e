package io.dlock.internal.aop;

import java.io.IOException;
import java.io.InputStream;
import java.lang.classfile.Attributes;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassModel;
import java.lang.classfile.MethodModel;
import java.lang.constant.ClassDesc;
import java.lang.reflect.AccessFlag;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedSet;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;

import io.dlock.internal.aop.CallScanner.Call;
import org.jspecify.annotations.Nullable;

/**
 * The calls that the methods of a bean make on {@code this}, directly or in lambdas and
 * anonymous classes. A class that has no file, as in a native image, makes no calls.
 */
final class SelfCallGraph {

	private static final Pattern LOCKING_API = Pattern.compile(
			"L(io/dlock/(LockRegistry|Lease\\w*|Distributed\\w+|context/CurrentLock|reactive/\\w+)|java/util/concurrent/locks/Lock);");

	private final Class<?> beanClass;

	/** The declarations of each signature, starting with the most specific. */
	private final Map<String, List<Body>> declarations = new LinkedHashMap<>();

	private final Map<ClassDesc, List<MethodModel>> anonymousClasses = new HashMap<>();

	private final Map<Body, List<Call>> calls = new HashMap<>();

	SelfCallGraph(Class<?> beanClass) {
		this.beanClass = beanClass;
		SequencedSet<Class<?>> types = new LinkedHashSet<>();
		addSupertypes(beanClass, types);
		types.stream().sorted(Comparator.comparing(Class::isInterface)).forEach((type) -> {
			for (MethodModel method : read(ClassDesc.of(type.getName()), (model) -> true)) {
				Body body = new Body(type, method, 0);
				this.declarations.computeIfAbsent(body.signature(), (_) -> new ArrayList<>()).add(body);
			}
		});
	}

	/** Moves each type behind its subtypes, and omits those of the JDK. */
	private static void addSupertypes(@Nullable Class<?> type, SequencedSet<Class<?>> types) {
		if (type != null && type.getClassLoader() != null) {
			types.addLast(type);
			Stream.of(type.getInterfaces()).forEach((supertype) -> addSupertypes(supertype, types));
			addSupertypes(type.getSuperclass(), types);
		}
	}

	private List<MethodModel> read(ClassDesc type, Predicate<ClassModel> filter) {
		String name = type.descriptorString().replaceAll("^L(.*);$", "/$1.class");
		try (InputStream file = this.beanClass.getResourceAsStream(name)) {
			ClassModel model = (file != null) ? ClassFile.of().parse(file.readAllBytes()) : null;
			return (model != null && filter.test(model)) ? model.methods() : List.of();
		}
		catch (IOException | IllegalArgumentException _) {
			return List.of(); // The file may be encrypted for a custom class loader.
		}
	}

	/** Returns the methods of the bean, without those that have been overridden. */
	Stream<Body> methods() {
		return this.declarations.values().stream().map(List::getFirst);
	}

	/**
	 * Returns a method and whatever it reaches on {@code this}.
	 * @param followed selects the callees whose own calls are included
	 */
	Set<Body> reachableFrom(Body method, Predicate<Body> followed) {
		Set<Body> reached = new LinkedHashSet<>(Set.of(method));
		visit(method, followed, reached);
		return reached;
	}

	private void visit(Body caller, Predicate<Body> followed, Set<Body> reached) {
		for (Body callee : calls(caller).stream().flatMap((call) -> resolve(call, caller)).toList()) {
			if (reached.add(callee) && followed.test(callee)) {
				visit(callee, followed, reached);
			}
		}
	}

	boolean usesLockingApi(Body method) {
		return calls(method).stream()
			.anyMatch((call) -> LOCKING_API.matcher(call.owner().descriptorString() + call.signature()).find());
	}

	private List<Call> calls(Body method) {
		return this.calls.computeIfAbsent(method, (_) -> CallScanner.scan(method.model(), method.beanSlot()));
	}

	private Stream<Body> resolve(Call call, Body caller) {
		if (call.beanSlot() > 0 && call.signature().startsWith("<init>")) {
			return this.anonymousClasses
				.computeIfAbsent(call.owner(),
						(type) -> read(type, (model) -> model.findAttribute(Attributes.enclosingMethod()).isPresent()))
				.stream()
				.map((method) -> new Body(caller.type(), method, -1));
		}
		List<Body> candidates = this.declarations.getOrDefault(call.signature(), List.of());
		for (Body declared : candidates) {
			if (declared.type().descriptorString().equals(call.owner().descriptorString())
					&& (!call.virtual() || declared.is(AccessFlag.PRIVATE))) {
				boolean receivesBean = call.beanSlot() == 0 || (call.beanSlot() > 0 && declared.is(AccessFlag.STATIC));
				return receivesBean ? Stream.of(new Body(declared.type(), declared.model(), call.beanSlot()))
						: Stream.empty();
			}
		}
		return candidates.stream().limit((call.virtual() && call.beanSlot() == 0) ? 1 : 0);
	}

	/**
	 * A method whose code has access to the bean.
	 *
	 * @param type the type that declares the method or encloses its anonymous class
	 * @param beanSlot the local variable that holds the bean, or -1 in an anonymous class
	 */
	record Body(Class<?> type, MethodModel model, int beanSlot) {

		String signature() {
			return this.model.methodName().stringValue() + this.model.methodType();
		}

		boolean is(AccessFlag flag) {
			return this.model.flags().has(flag);
		}

	}

}
