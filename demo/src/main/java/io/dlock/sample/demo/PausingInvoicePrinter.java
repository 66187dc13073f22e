package io.dlock.sample.demo;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;

import com.sun.jdi.Bootstrap;
import com.sun.jdi.VirtualMachine;
import com.sun.jdi.connect.AttachingConnector;
import com.sun.jdi.connect.Connector;
import io.dlock.sample.Invoice;
import io.dlock.sample.InvoicePrinter;
import org.jspecify.annotations.Nullable;

import org.springframework.context.annotation.Primary;
import org.springframework.stereotype.Component;

/**
 * Simulates a long GC pause at the worst possible moment: after the account has been read
 * and before the transaction commits.
 */
@Component
@Primary
class PausingInvoicePrinter extends InvoicePrinter {

	/** Lets a local debugger suspend the JVM, which works on every operating system. */
	static final String JVM_OPTION = "-agentlib:jdwp=transport=dt_socket,server=y,suspend=n,quiet=y,address=127.0.0.1:0";

	private volatile @Nullable Thread pausingThread;

	/** Pauses the JVM after the next invoice that the current thread prints. */
	void pauseAfterNextInvoice() {
		this.pausingThread = Thread.currentThread();
	}

	@Override
	public void print(Invoice invoice, int balance) throws InterruptedException {
		super.print(invoice, balance);
		if (this.pausingThread == Thread.currentThread()) {
			this.pausingThread = null;
			pause();
		}
	}

	private static void pause() {
		ProcessHandle process = ProcessHandle.current();
		try {
			new ProcessBuilder(process.info().command().orElseThrow(), PausingInvoicePrinter.class.getName(),
					Long.toString(process.pid()))
				.start()
				.onExit()
				.join();
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
	}

	/** Suspends all threads of the JVM with the given process ID for 15 seconds. */
	public static void main(String[] args) throws Exception {
		AttachingConnector debugger = Bootstrap.virtualMachineManager()
			.attachingConnectors()
			.stream()
			.filter((connector) -> connector.name().equals("com.sun.jdi.ProcessAttach"))
			.findFirst()
			.orElseThrow();
		Map<String, Connector.Argument> arguments = debugger.defaultArguments();
		Objects.requireNonNull(arguments.get("pid")).setValue(args[0]);
		VirtualMachine target = debugger.attach(arguments);
		target.suspend();
		TimeUnit.SECONDS.sleep(15);
		target.dispose();
	}

}
