package io.dlock.internal.aop;

import java.time.DayOfWeek;
import java.util.List;

import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.SingletonWorker;
import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import org.junit.jupiter.api.Test;

import org.springframework.aot.generate.GenerationContext;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.predicate.RuntimeHintsPredicates;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.beans.factory.support.RegisteredBean;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.core.OverridingClassLoader;
import org.springframework.mock.env.MockEnvironment;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.mockito.Mockito.mock;

/** Tests for {@link LockAnnotationAotProcessor}. */
class LockAnnotationAotProcessorTests {

	private final RuntimeHints hints = new RuntimeHints();

	LockAnnotationAotProcessorTests() {
		process(Service.class);
	}

	private void process(Class<?> beanClass) {
		DefaultListableBeanFactory beans = new DefaultListableBeanFactory();
		beans.registerSingleton("environment", new MockEnvironment().withProperty("tenant-key", "#{#p0[0].code}"));
		beans.registerSingleton("dlockAttributeSource", new LockAttributeSource(beans));
		beans.registerBeanDefinition("region", new RootBeanDefinition(Region.class));
		beans.registerBeanDefinition("service", new RootBeanDefinition(beanClass));
		GenerationContext generation = mock(GenerationContext.class, (call) -> this.hints);
		new LockAnnotationAotProcessor().processAheadOfTime(RegisteredBean.of(beans, "service"))
			.applyTo(generation, null);
	}

	@Test
	void onlyPropertiesInKeyAreRegistered() {
		assertInvocable(Order.class, "id");
		assertThat(RuntimeHintsPredicates.reflection().onMethodInvocation(Order.class, "total")).rejects(this.hints);
	}

	@Test
	void pathIsFollowedThroughCollections() {
		assertInvocable(Customer.class, "getAddress");
		assertInvocable(Address.class, "city");
	}

	@Test
	void placeholderIsResolved() {
		assertThat(RuntimeHintsPredicates.reflection().onFieldAccess(Tenant.class, "code")).accepts(this.hints);
	}

	@Test
	void beansAndTypesAreRegistered() {
		assertInvocable(Region.class, "name");
		assertThat(RuntimeHintsPredicates.reflection().onType(Math.class)).accepts(this.hints);
	}

	@Test
	void typeParameterOfInheritedMethodIsResolved() {
		assertInvocable(Invoice.class, "number");
	}

	@Test
	void declarationsInSupertypesAreRegistered() {
		assertInvocable(Numbered.class, "number");
		assertInvocable(Enum.class, "name");
	}

	@Test
	void annotatedMethodIsInvocable() {
		assertInvocable(Service.class, "work");
	}

	@Test
	void recursiveBoundsAreFollowed() {
		process(RecursiveService.class);
		assertInvocable(Node.class, "parent");
	}

	@Test
	void parameterMayReferToMissingClass() throws Exception {
		ClassLoader withoutAddress = new OverridingClassLoader(getClass().getClassLoader()) {

			@Override
			protected boolean isEligibleForOverriding(String name) {
				return name.startsWith(LockAnnotationAotProcessorTests.class.getName());
			}

			@Override
			public Class<?> loadClass(String name) throws ClassNotFoundException {
				if (name.equals(Address.class.getName())) {
					throw new ClassNotFoundException(name);
				}
				return super.loadClass(name);
			}

		};
		process(withoutAddress.loadClass(Checkout.class.getName()));
		assertInvocable(Order.class, "total");
	}

	@Test
	void selfInvocationFailsProcessing() {
		assertThatIllegalStateException().isThrownBy(() -> process(SelfInvokingService.class))
			.withMessageContainingAll("Service.property", "SelfInvokingService.call");
	}

	private void assertInvocable(Class<?> type, String method) {
		assertThat(RuntimeHintsPredicates.reflection().onMethodInvocation(type, method)).accepts(this.hints);
	}

	static class Base<T> {

		@WithLock("#{#item.number}")
		void inherited(T item) {
		}

	}

	static class Service extends Base<Invoice> {

		@WithLock("#{#order.id}")
		void property(Order order) {
		}

		@WithPermit(key = "#{#p0[0]?.address.city()}", permits = "1")
		void path(List<Customer> customers) {
		}

		@SingletonJob(key = "${tenant-key}")
		void placeholder(Tenant[] tenants) {
		}

		@WithLock({ "#{@region.name}", "#{T(Math).abs(1)}" })
		void beanAndType() {
		}

		@SingletonWorker
		void work() {
		}

		@WithLock("#{#day.name()}")
		void recursiveType(DayOfWeek day) {
		}

	}

	static class SelfInvokingService extends Service {

		void call(Order order) {
			property(order);
		}

	}

	static class RecursiveService<N extends Node<N>> {

		@WithLock("#{#node.parent.children[0]}")
		<C extends Comparable<? super C>, E extends Enum<E>> void visit(N node, Node<?> other, List<C> values,
				E[] constants, Class<? extends Enum<?>> type) {
		}

	}

	interface Node<N extends Node<N>> {

		N parent();

		List<? extends Node<? extends N>> children();

	}

	static class Checkout {

		@WithLock("#{#order.total}")
		void pay(Customer customer, Order order) {
		}

	}

	record Order(long id, int total) {
	}

	record Invoice(int number) implements Numbered {
	}

	record Address(String city) {
	}

	record Region(String name) {
	}

	public interface Numbered {

		int number();

	}

	interface Customer {

		Address getAddress();

	}

	static class Tenant {

		public String code;

	}

}
