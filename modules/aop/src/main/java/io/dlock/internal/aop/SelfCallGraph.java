package io.dlock.internal.aop;

import java.io.IOException;
import java.io.InputStream;
import java.lang.classfile.ClassFile;
import java.lang.classfile.MethodModel;
import java.lang.reflect.AccessFlag;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import io.dlock.internal.aop.CallScanner.Call;
import org.jspecify.annotations.Nullable;

import org.springframework.asm.Type;

/**
 * The calls that the methods of a bean make on {@code this}: directly, in lambdas and
 * inner classes, or by passing it to other code. A class that has no file, such as a
 * lambda or any class in a native image, makes no calls.
 */
final class SelfCallGraph {

	private static final Pattern LOCKING_API = Pattern
		.compile("L(io/dlock/(LockRegistry|Distributed\\w+|reactive/\\w+)|java/util/concurrent/locks/Lock);");

	private final Class<?> beanClass;

	/** The class and its supertypes by descriptor, each behind its subtypes. */
	private final SequencedMap<String, Class<?>> types = new LinkedHashMap<>();

	/** The declarations of each signature, starting with the most specific. */
	private final Map<String, List<Body>> declarations = new LinkedHashMap<>();

	/** The methods of the classes that have been read, by descriptor. */
	private final Map<String, List<MethodModel>> files = new HashMap<>();

	private final Map<Body, List<Call>> calls = new HashMap<>();

	SelfCallGraph(Class<?> beanClass) {
		this.beanClass = beanClass;
		addSupertypes(beanClass);
		this.types.values()
			.stream()
			.filter((type) -> type.getClassLoader() != null) // Omits the JDK.
			.sorted(Comparator.comparing(Class::isInterface))
			.flatMap((type) -> bodiesOf(type.descriptorString(), type, 0))
			.forEach((body) -> this.declarations.computeIfAbsent(body.signature(), (_) -> new ArrayList<>()).add(body));
	}

	private void addSupertypes(@Nullable Class<?> type) {
		if (type != null) {
			this.types.putLast(type.descriptorString(), type);
			Stream.of(type.getInterfaces()).forEach(this::addSupertypes);
			addSupertypes(type.getSuperclass());
		}
	}

	private Stream<Body> bodiesOf(String descriptor, Class<?> type, int beanSlot) {
		List<MethodModel> methods = this.files.computeIfAbsent(descriptor, this::read);
		return methods.stream().map((method) -> new Body(type, method, beanSlot));
	}

	private List<MethodModel> read(String descriptor) {
		try (InputStream file = this.beanClass.getResourceAsStream(descriptor.replaceAll("^L(.*);$", "/$1.class"))) {
			return (file != null) ? ClassFile.of().parse(file.readAllBytes()).methods() : List.of();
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
	 * Returns a method and whatever it reaches on {@code this}, each with the places in
	 * the bean's source that call it.
	 * @param followed selects the callees whose own calls are included
	 */
	Map<Body, Set<String>> reachableFrom(Body method, Predicate<Body> followed) {
		Map<Body, Set<String>> reached = new LinkedHashMap<>(Map.of(method, new LinkedHashSet<>()));
		visit(method, "", followed, reached);
		return reached;
	}

	private void visit(Body caller, String outerSite, Predicate<Body> followed, Map<Body, Set<String>> reached) {
		for (Call call : calls(caller)) {
			for (Body callee : resolve(call, caller).toList()) {
				String site = caller.site(call, outerSite);
				if (reached.computeIfAbsent(callee, (_) -> new LinkedHashSet<>()).add(site) && followed.test(callee)) {
					visit(callee, site, followed, reached);
				}
			}
		}
	}

	/** A lease that comes from {@code CurrentLock} does not indicate a further lock. */
	boolean usesLockingApi(Stream<Body> methods) {
		String used = methods.flatMap((method) -> calls(method).stream())
			.map((call) -> call.owner().descriptorString() + call.signature())
			.collect(Collectors.joining());
		return LOCKING_API.matcher(used).find()
				|| (used.contains("Lio/dlock/Lease") && !used.contains("Lio/dlock/context/CurrentLock;lease"));
	}

	private List<Call> calls(Body method) {
		return this.calls.computeIfAbsent(method, (_) -> CallScanner.scan(method.model(), method.beanSlot()));
	}

	private Stream<Body> resolve(Call call, Body caller) {
		String owner = call.owner().descriptorString();
		Predicate<Body> isTarget = (body) -> body.signature().equals(call.signature());
		boolean created = call.beanSlot() > 0 && call.signature().startsWith("<init>");
		boolean nested = this.types.keySet().stream().anyMatch((type) -> owner.startsWith(type.replace(';', '$')));
		// Other code can call any method of a new object.
		if (nested && (created || call.beanSlot() < 0)) {
			return bodiesOf(owner, caller.type(), -1).filter(isTarget.or((_) -> created));
		}
		List<Body> candidates = this.declarations.getOrDefault(call.signature(), List.of());
		for (Body declared : candidates) {
			if (declared.type().descriptorString().equals(owner)
					&& (!call.virtual() || declared.is(AccessFlag.PRIVATE))) {
				boolean receivesBean = call.beanSlot() == 0 || (call.beanSlot() > 0 && declared.is(AccessFlag.STATIC));
				return receivesBean ? Stream.of(new Body(declared.type(), declared.model(), call.beanSlot()))
						: Stream.empty();
			}
		}
		if (call.virtual() && call.beanSlot() == 0) {
			return candidates.stream().limit(1);
		}
		Class<?> passedAs = this.types.get(call.beanType().descriptorString());
		if (passedAs == null || passedAs == Object.class) {
			return Stream.empty();
		}
		// The receiver may also keep the bean, so any method of an interface counts.
		if (passedAs.isInterface() && call.virtual()) {
			return Stream.of(passedAs.getMethods())
				.map((method) -> method.getName() + Type.getMethodDescriptor(method))
				.flatMap((signature) -> this.declarations.getOrDefault(signature, List.of()).stream().limit(1));
		}
		return bodiesOf(owner, caller.type(), call.beanSlot()).filter(isTarget);
	}

	/**
	 * A method whose code has access to the bean.
	 *
	 * @param type the type that declares the method, or whose code leads to it
	 * @param beanSlot the local variable that holds the bean, or -1 in an inner class
	 */
	record Body(Class<?> type, MethodModel model, int beanSlot) {

		String signature() {
			return this.model.methodName().stringValue() + this.model.methodType();
		}

		boolean is(AccessFlag flag) {
			return this.model.flags().has(flag);
		}

		/** Describes a call, unless a bridge or another class merely passes it on. */
		String site(Call call, String outerSite) {
			String owner = this.model.parent().orElseThrow().thisClass().asInternalName().replace('/', '.');
			boolean forwards = is(AccessFlag.BRIDGE) || (this.beanSlot >= 0 && !owner.equals(this.type.getName()));
			return forwards ? outerSite : "%s.%s (line %s)".formatted(owner, this.model.methodName(), call.line());
		}

	}

}
