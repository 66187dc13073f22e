package io.dlock.internal.store.redis;

import java.util.Objects;
import java.util.Set;

import io.dlock.internal.store.StoreListener;
import io.dlock.internal.store.redis.sentinel.MasterConfiguration;
import io.dlock.internal.store.redis.sentinel.SentinelListener;
import io.dlock.internal.store.redis.sentinel.SentinelMonitor;
import io.dlock.internal.store.redis.sentinel.SentinelReport;
import org.jspecify.annotations.Nullable;

/**
 * Creates the {@link WitnessedBarrier} for each connection to a Sentinel master, and
 * passes the reports of the sentinels to the latest one. It keeps what must outlive a
 * barrier: the {@link SentinelWitnesses}, the {@link RecentReplicas} and the number of
 * replicas in sync.
 */
final class SentinelBarrierFactory implements SentinelListener {

	private final SentinelWitnesses witnesses;

	private final SentinelShortageWarning shortage;

	private final RecentReplicas recent = new RecentReplicas();

	/** The barrier of the latest connections, if writes are confirmed. */
	private volatile @Nullable WitnessedBarrier barrier;

	/** Outlives a reconnect to the same master. Written by the connector thread. */
	private volatile @Nullable Replicas replicas;

	SentinelBarrierFactory(int sentinelCount, StoreListener listener) {
		this.witnesses = new SentinelWitnesses(sentinelCount);
		this.shortage = new SentinelShortageWarning(this.witnesses, listener);
	}

	@Override
	public void onSentinels(Set<String> names, int count) {
		this.witnesses.onSentinels(names, count);
	}

	@Override
	public void onReport(String sentinel, SentinelReport report) {
		this.witnesses.onReport(sentinel, report, System.nanoTime());
		Replicas known = this.replicas;
		if (known != null) {
			this.recent.onSeen(known.inSync().count(), System.nanoTime());
			this.witnesses.namedSince(known.master()).ifPresent(this.recent::onMasterNamed);
			// After a reset, the sentinels need seconds to find the replicas again.
			this.recent.limitTo(Math.max(known.inSync().count(),
					Objects.requireNonNullElse(this.witnesses.knownReplicas(), Integer.MAX_VALUE)));
			this.shortage.check(System.nanoTime());
		}
		WitnessedBarrier latest = this.barrier;
		if (latest != null) {
			latest.onWitnessReport();
			latest.probeReplicas();
		}
	}

	@Override
	public void onFailure(String sentinel) {
		this.witnesses.onFailure(sentinel);
		if (this.replicas != null) {
			this.shortage.check(System.nanoTime());
		}
	}

	@Nullable String warning() {
		return this.shortage.message();
	}

	/** Creates a barrier, which receives the reports of the sentinels from now on. */
	ConfirmationBarrier create(ServerConnections connections, MasterConfiguration master, SentinelMonitor monitor) {
		WitnessedMaster witnessed = new SentinelMaster(connections, master, monitor, this.witnesses, this.recent);
		WitnessedBarrier created = new WitnessedBarrier(connections, witnessed, replicasOf(master));
		this.barrier = created;
		created.start();
		return created;
	}

	/** No replica is in sync with a master that has just been promoted. */
	private InSyncReplicas replicasOf(MasterConfiguration master) {
		Replicas known = this.replicas;
		int count = this.witnesses.initialReplicas();
		if (known != null) {
			count = master.isFailoverFrom(known.master()) ? 0 : known.inSync().count();
		}
		if (known == null || master.isFailoverFrom(known.master())) {
			// Any replica that the sentinels know may be about to connect to this master.
			this.recent.onSeen(Objects.requireNonNullElse(this.witnesses.knownReplicas(), 0), System.nanoTime());
		}
		InSyncReplicas inSync = new InSyncReplicas(count);
		this.replicas = new Replicas(master, inSync);
		return inSync;
	}

	private record Replicas(MasterConfiguration master, InSyncReplicas inSync) {
	}

}
