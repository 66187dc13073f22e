package io.dlock.stacks.scenario;

import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.EnumMap;
import java.util.Map;

/**
 * The main class of a stack's JVM. It reads a serialized {@link Plan} from its standard
 * input, and writes a {@link Report} per database to {@link #REPORTS}.
 */
public final class ScenarioRunner {

	/** The name of the result file in the working directory. */
	public static final String REPORTS = "reports.ser";

	private final Plan plan;

	private final AccountTable table;

	private final CommitDelayingProxy proxy;

	private final String otherUrl;

	/** EclipseLink rejects the ID zero. */
	private long nextAccount = 1;

	private ScenarioRunner(Plan plan, AccountTable table, CommitDelayingProxy proxy, String otherUrl) {
		this.plan = plan;
		this.table = table;
		this.proxy = proxy;
		this.otherUrl = otherUrl;
	}

	/** Exits explicitly, because some libraries leave threads behind. */
	@SuppressWarnings("CatchAndPrintStackTrace") // The test shows the output.
	public static void main(String[] args) {
		try {
			Plan plan = (Plan) new ObjectInputStream(System.in).readObject();
			Map<Database, Report> reports = new EnumMap<>(Database.class);
			for (Database database : plan.ports().keySet()) {
				reports.put(database, run(plan, database));
			}
			try (ObjectOutputStream file = new ObjectOutputStream(Files.newOutputStream(Path.of(REPORTS)))) {
				file.writeObject(reports);
			}
			System.exit(0);
		}
		catch (Throwable ex) {
			ex.printStackTrace();
			Runtime.getRuntime().halt(1);
		}
	}

	private static Report run(Plan plan, Database database) throws Exception {
		int port = plan.ports().get(database);
		int accounts = 2 * plan.scenarios().size() * Ledger.ACCOUNTS;
		try (AccountTable table = new AccountTable(database, port, plan.name(), plan.shards(), accounts);
				CommitDelayingProxy proxy = new CommitDelayingProxy(port)) {
			return new ScenarioRunner(plan, table, proxy, database.url(port, database.defaultDatabase))
				.report(database);
		}
	}

	private Report report(Database database) throws Exception {
		Map<Scenario, Outcome> control = Map.of();
		if (this.plan.withControl()) {
			try (Deployment deployment = deploy(false)) {
				control = runScenarios(database, deployment);
			}
		}
		try (Deployment deployment = deploy(true)) {
			return new Report(runScenarios(database, deployment), control, deployment.hasWarnedOfUnfencedCommit());
		}
	}

	private Deployment deploy(boolean locked) {
		return new Deployment(this.plan, locked, this.table.urls(this.proxy.port()), this.otherUrl);
	}

	private Map<Scenario, Outcome> runScenarios(Database database, Deployment deployment) throws Exception {
		Map<Scenario, Outcome> outcomes = new EnumMap<>(Scenario.class);
		for (Scenario scenario : this.plan.scenarios()) {
			System.out.printf("%s %s on %s %s dlock%n", Instant.now(), scenario, database,
					deployment.isLocked() ? "with" : "without");
			Ledger ledger = new Ledger(this.nextAccount);
			this.nextAccount += Ledger.ACCOUNTS;
			Outcome outcome = new Scenarios(deployment, this.table, this.proxy, ledger).run(scenario);
			System.out.println(outcome);
			outcomes.put(scenario, outcome);
		}
		return outcomes;
	}

}
