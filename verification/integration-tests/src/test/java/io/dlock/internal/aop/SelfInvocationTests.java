package io.dlock.internal.aop;

import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.lang.classfile.ClassFile;
import java.lang.constant.ClassDesc;
import java.lang.constant.ConstantDescs;
import java.lang.constant.MethodTypeDesc;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

import io.dlock.LockRegistry;
import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.context.CurrentLock;
import jakarta.annotation.PostConstruct;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Lazy;
import org.springframework.core.Ordered;
import org.springframework.core.OverridingClassLoader;
import org.springframework.data.projection.DefaultMethodInvokingMethodInterceptor;
import org.springframework.web.servlet.ModelAndView;
import org.springframework.web.servlet.mvc.AbstractController;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link SelfInvocationValidator} and {@link EarlyBeanValidator}, with beans
 * that would bypass an annotation and correct ones that resemble them.
 */
class SelfInvocationTests {

	private final ApplicationContextRunner runner = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class))
		.withPropertyValues("dlock.store=memory", "spring.application.name=shop");

	@ParameterizedTest
	@ValueSource(classes = { Direct.class, ComplexArguments.class, InLambda.class, MethodReference.class,
			AnonymousClass.class, Template.class, LibraryTemplate.class, SuperCall.class, StaticHelper.class,
			ForgottenSelf.class, OtherKey.class, DefaultKeys.class, JobCallsLock.class, CallsJob.class,
			CallsPermit.class, PrivateCallback.class, JobAssertsHeld.class, JobReadsToken.class, NamedInnerClass.class,
			InnerClassInField.class, PassesInterface.class, PassesClass.class, PassesRunnable.class, CopyOfThis.class })
	void callOnThisFailsStartup(Class<?> type) {
		this.runner.withBean(type)
			.run((context) -> assertThat(context).getFailure()
				.rootCause()
				.isInstanceOf(IllegalStateException.class)
				.hasMessageContaining("on 'this'"));
	}

	@Test
	void failureListsEveryCallWithItsLineAndRemedy() {
		this.runner.withBean(SeveralCalls.class)
			.run((context) -> assertThat(context).getFailure()
				.rootCause()
				.hasMessageContainingAll("another bean", "LockRegistry", "dlock.self-invocation=log")
				.hasMessageNotContaining("@Lazy")
				.satisfies((ex) -> assertThat(ex.getMessage().lines().filter((line) -> line.startsWith("- ")))
					.map((line) -> line.replaceAll("[\\w.]+\\$", "").replaceAll("\\d+", "N"))
					.containsExactlyInAnyOrder("- SeveralCalls.prepare (line N) calls @WithLock method Locked.pay",
							"- SeveralCalls.call (line N) calls @WithLock method Locked.pay",
							"- SeveralCalls.call (line N) calls @WithLock method Locked.pay",
							"- SeveralCalls.call (line N) calls @WithLock method SeveralCalls.refund")));
	}

	@Test
	void callThroughBridgeMethodIsListedWhereItIsWritten() {
		this.runner.withBean(Template.class)
			.run((context) -> assertThat(context).getFailure()
				.rootCause()
				.hasMessageContainingAll("Base.call (line", "@Lazy"));
	}

	@Test
	@ExtendWith(OutputCaptureExtension.class)
	void callCanBeLoggedInstead(CapturedOutput output) {
		this.runner.withPropertyValues("dlock.self-invocation=log").withBean(Direct.class).run((context) -> {
			assertThat(context).hasNotFailed();
			assertThat(output).containsOnlyOnce("Direct.call (line");
		});
	}

	/** The file is accepted at first, and fails when its code is read. */
	@Test
	void classWithCorruptFileStarts() throws Exception {
		byte[] corrupt = ClassFile.of()
			.build(ClassDesc.of("Corrupt"),
					(type) -> type.withMethodBody("call", ConstantDescs.MTD_void, 0,
							(code) -> code.aload(0)
								.invokevirtual(ConstantDescs.CD_Object, "pay", MethodTypeDesc.ofDescriptor("()Z"))
								.return_()));
		corrupt[new String(corrupt, StandardCharsets.ISO_8859_1).indexOf("()Z")] = '?';
		ClassLoader loader = new OverridingClassLoader(getClass().getClassLoader()) {

			@Override
			protected boolean isEligibleForOverriding(String name) {
				return name.startsWith(SelfInvocationTests.class.getName());
			}

			@Override
			public InputStream getResourceAsStream(String name) {
				return name.endsWith("$Direct.class") ? new ByteArrayInputStream(corrupt)
						: super.getResourceAsStream(name);
			}

		};
		this.runner.withClassLoader(loader)
			.withBean(loader.loadClass(Direct.class.getName()))
			.run((context) -> assertThat(context).hasNotFailed());
	}

	@Test
	void lambdaStartsAndHoldsLock() {
		this.runner.withBean(Payment.class, () -> SelfInvocationTests::isHeld)
			.run((context) -> assertThat(context.getBean(Payment.class).pay()).isTrue());
	}

	@ParameterizedTest
	@ValueSource(classes = { SelfInjection.class, SelfAsSupertype.class, SelfOrThis.class, Provider.class,
			SameKey.class, SimilarKey.class, JobWithSameKey.class, Programmatic.class, LockingCallback.class,
			Overridden.class, Functional.class, CallsSuper.class, LazyPostProcessor.class, PassesThisHarmlessly.class,
			ReplacedCopy.class })
	void correctBeanStartsAndHoldsLock(Class<? extends Callable<?>> type) {
		this.runner.withBean(type).run((context) -> assertThat(context.getBean(type).call()).isEqualTo(true));
	}

	@Test
	void finalMethodRunsOnProxyAndHoldsLock() {
		this.runner.withBean(FinalCaller.class)
			.run((context) -> assertThat(context.getBean(FinalCaller.class).call()).isTrue());
	}

	@Test
	void defaultMethodFailsStartupIfItBypassesOuterProxy() {
		ProxyFactory repository = new ProxyFactory(new Object());
		repository.addInterface(Accounts.class);
		this.runner.withBean(Accounts.class, () -> (Accounts) repository.getProxy())
			.run((context) -> assertThat(context).getFailure()
				.rootCause()
				.hasMessageContainingAll("Accounts.pay", "Accounts.payIndirectly"));
	}

	@Test
	void defaultMethodOfProxyThatIsAdvisedInPlaceHoldsLock() {
		this.runner
			.withBean(Accounts.class,
					() -> ProxyFactory.getProxy(Accounts.class, new DefaultMethodInvokingMethodInterceptor()))
			.run((context) -> assertThat(context.getBean(Accounts.class).payIndirectly()).isTrue());
	}

	@Test
	void beanThatPostProcessorNeedsEarlyFailsStartup() {
		this.runner.withUserConfiguration(EagerPostProcessor.class)
			.run((context) -> assertThat(context).getFailure()
				.rootCause()
				.hasMessageContainingAll("Locked.pay", "too early", "@Lazy"));
	}

	private static boolean isHeld() {
		return CurrentLock.lease("account:1").isValid();
	}

	static class Locked {

		@WithLock("account:1")
		boolean pay() {
			return isHeld();
		}

	}

	abstract static class Service extends Locked implements Callable<Boolean> {

	}

	abstract static class Base<T> implements Callable<Boolean> {

		@Override
		public Boolean call() {
			return handle(null);
		}

		protected abstract boolean handle(T value);

	}

	interface Accounts {

		@WithLock("account:1")
		default boolean pay() {
			return isHeld();
		}

		default boolean payIndirectly() {
			return pay();
		}

	}

	interface Payment {

		@WithLock("account:1")
		boolean pay();

	}

	interface Refund extends Payment {

	}

	interface Flow {

		void reserve(long id, Refund refund);

	}

	static class Cashier {

		boolean collect(Locked locked) {
			return Optional.<Boolean>empty().orElseGet(() -> !locked.pay());
		}

		String describe(Locked locked) {
			return locked.toString();
		}

	}

	// Faulty beans

	static class JobAssertsHeld extends Locked {

		@SingletonJob
		void call() {
			CurrentLock.assertHeld();
			pay();
		}

	}

	static class JobReadsToken extends Locked {

		@SingletonJob
		void call() {
			if (CurrentLock.lease().fencingToken() > 0) {
				pay();
			}
		}

	}

	static class NamedInnerClass extends Locked {

		Runnable call() {
			return new Task();
		}

		class Task implements Runnable {

			@Override
			public void run() {
				pay();
			}

		}

	}

	static class InnerClassInField extends Locked {

		private final Step step = new Step();

		void call() {
			this.step.run();
		}

		class Step {

			void run() {
				pay();
			}

		}

	}

	static class PassesInterface implements Refund {

		void call(Flow flow) {
			flow.reserve(1, this);
		}

		@Override
		public boolean pay() {
			return isHeld();
		}

	}

	static class PassesClass extends Locked {

		void call(Cashier cashier) {
			cashier.collect(this);
		}

	}

	static class PassesRunnable implements Runnable {

		void call(Executor executor) {
			executor.execute(this);
		}

		@Override
		@WithLock("account")
		public void run() {
		}

	}

	static class SeveralCalls extends Locked {

		@PostConstruct
		void initialize() {
			prepare();
		}

		void prepare() {
			pay();
		}

		void call(Cashier cashier) {
			pay();
			cashier.collect(this);
			refund();
		}

		@WithLock("refund")
		void refund() {
		}

	}

	static class Direct extends Locked {

		void call() {
			pay();
		}

	}

	/** Kotlin copies the receiver like this for runCatching and apply. */
	static class CopyOfThis extends Locked {

		void call(boolean valid) {
			Locked receiver = this;
			if (!valid) {
				throw new IllegalArgumentException();
			}
			receiver.pay();
		}

	}

	static class ReplacedCopy extends Service {

		@Autowired
		private ObjectProvider<Locked> beans;

		@Override
		public Boolean call() {
			Locked receiver = this;
			if (this.beans != null) {
				receiver = this.beans.getObject();
			}
			return receiver.pay();
		}

	}

	static class ComplexArguments {

		void call(long[] amounts, int index, String note) {
			pay((index > 0 && note != null) ? -amounts[index - 1] : 2L * index, "for " + note, new Object(), 1.5);
		}

		@WithLock("account")
		void pay(long amount, Object... details) {
		}

	}

	static class InLambda extends Locked {

		boolean call() {
			return List.of(1).stream().allMatch((_) -> helper());
		}

		private boolean helper() {
			return pay();
		}

	}

	static class MethodReference extends Locked {

		boolean call() {
			return Optional.<Boolean>empty().orElseGet(this::pay);
		}

	}

	static class AnonymousClass extends Locked {

		BooleanSupplier call() {
			return new BooleanSupplier() {

				@Override
				public boolean getAsBoolean() {
					return pay();
				}

			};
		}

	}

	static class Template extends Base<String> {

		@Override
		@WithLock("account:1")
		protected boolean handle(String value) {
			return isHeld();
		}

	}

	static class LibraryTemplate extends AbstractController {

		@Override
		@WithLock("account")
		protected ModelAndView handleRequestInternal(HttpServletRequest request, HttpServletResponse response) {
			return new ModelAndView();
		}

	}

	static class SuperCall extends Locked {

		void call() {
			super.pay();
		}

	}

	static class StaticHelper extends Locked {

		void call() {
			payTimes(2, this);
		}

		private static void payTimes(long count, Locked bean) {
			for (long i = 0; i < count; i++) {
				bean.pay();
			}
		}

	}

	static class ForgottenSelf extends SelfInjection {

		@Override
		public Boolean call() {
			return this.self.pay() && pay();
		}

	}

	static class OtherKey extends Locked {

		@WithLock("order:#{#id}")
		void call(long id) {
			pay();
		}

	}

	static class DefaultKeys {

		@WithLock
		void call() {
			pay();
		}

		@WithLock
		void pay() {
		}

	}

	static class JobCallsLock extends Locked {

		@SingletonJob
		void call() {
			pay();
		}

	}

	static class CallsJob {

		void call() {
			report();
		}

		@SingletonJob("report")
		void report() {
		}

	}

	static class CallsPermit {

		@WithLock("account")
		void call() {
			pay();
		}

		@WithPermit(key = "provider", permits = "2")
		void pay() {
		}

	}

	static class PrivateCallback extends Locked {

		@PostConstruct
		@SuppressWarnings("UnusedMethod") // Spring invokes it.
		private void initialize() {
			pay();
		}

	}

	@Import(Locked.class)
	static class EagerPostProcessor implements BeanPostProcessor, Ordered {

		EagerPostProcessor(Locked locked) {
		}

		@Override
		public int getOrder() {
			return 0;
		}

	}

	// Correct beans

	static class PassesThisHarmlessly extends SelfInjection {

		@Override
		public Boolean call() {
			return !new Cashier().describe(this).isEmpty() && !new Cashier().collect(this.self);
		}

	}

	static class SelfInjection extends Service {

		@Lazy
		@Autowired
		SelfInjection self;

		@Override
		public Boolean call() {
			return this.self.pay() && Optional.<Boolean>empty().orElseGet(this.self::pay);
		}

	}

	static class SelfAsSupertype extends SelfInjection {

		@Override
		public Boolean call() {
			Locked bean = this.self;
			return List.of(1).stream().allMatch((_) -> payWith(this, bean));
		}

		private static boolean payWith(Locked unused, Locked bean) {
			return bean.pay();
		}

	}

	static class SelfOrThis extends SelfInjection {

		@Override
		public Boolean call() {
			return ((this.self != null) ? this.self : this).pay() && ((this.self == null) ? this : this.self).pay();
		}

	}

	static class Provider extends Service {

		@Autowired
		ObjectProvider<Provider> self;

		@Override
		public Boolean call() {
			return this.self.stream().allMatch(Provider::pay) && this.self.getObject().pay();
		}

	}

	static class SameKey extends Service {

		@Override
		@WithLock({ "order:1", "account:1" })
		public Boolean call() {
			return helper();
		}

		boolean helper() {
			return pay();
		}

	}

	static class SimilarKey extends Service {

		@Override
		@WithLock("account:#{0 + 1}")
		public Boolean call() {
			return pay();
		}

	}

	static class JobWithSameKey extends Service {

		@Override
		@SingletonJob("account:1")
		public Boolean call() {
			return pay();
		}

	}

	static class Programmatic extends Service {

		@Autowired
		LockRegistry locks;

		@Override
		public Boolean call() {
			return withAccount(this::pay);
		}

		private boolean withAccount(BooleanSupplier work) {
			return this.locks.obtain("account:1").call(work::getAsBoolean);
		}

	}

	static class LockingCallback extends Service {

		@Lazy
		@Autowired
		LockingCallback self;

		@Override
		public Boolean call() {
			return this.self.withAccount(() -> pay() && isHeld());
		}

		@WithLock("account:1")
		boolean withAccount(BooleanSupplier work) {
			return work.getAsBoolean();
		}

	}

	static class Overridden extends Template {

		@Lazy
		@Autowired
		Overridden self;

		@Override
		public Boolean call() {
			return this.self.handle(null);
		}

	}

	/** The default method {@code andThen} calls {@code accept}. */
	static class Functional implements Callable<Boolean>, Consumer<String> {

		@Override
		@WithLock("account:1")
		public void accept(String value) {
		}

		@Override
		@WithLock("account:1")
		public Boolean call() {
			return isHeld();
		}

	}

	static class CallsSuper extends SelfInjection {

		@Override
		boolean pay() {
			return super.pay();
		}

	}

	static class FinalCaller extends Locked {

		final boolean call() {
			return pay();
		}

	}

	@Import(Locked.class)
	static class LazyPostProcessor implements BeanPostProcessor, Ordered, Callable<Boolean> {

		private final Locked locked;

		LazyPostProcessor(@Lazy Locked locked) {
			this.locked = locked;
		}

		@Override
		public int getOrder() {
			return 0;
		}

		@Override
		public Boolean call() {
			return this.locked.pay();
		}

	}

}
