// Renders the held and awaited locks of a snapshot. Times are shown as they were read, and never advanced.

import { confirmAction } from './dashboard-actions.js';
import { request, writable } from './dashboard-client.js';
import {
	actionButton, byId, element, instanceLabel, keyLabel, matchesSearch, muted, renderTable, searchText, setText, setVisible,
} from './dashboard-dom.js';
import {
	DAY, SECOND, count, formatElapsed, formatPreciseDuration, formatTime, instanceName, parseDuration,
} from './dashboard-format.js';

export const MAX_LOCK_LIMIT = 500;

// What this page has seen of each lease in the latest snapshot. See observeLease.
let observedLeases = new Map();

const leaseId = ({ key, fencingToken }) => `${fencingToken} ${key}`;
const isShared = ({ kind }) => kind === 'SEMAPHORE' || kind === 'READ_LOCK';
const holderIds = ({ instanceId, sharedHolders = {} }) => [instanceId, ...Object.keys(sharedHolders)];

/** Returns the locks in the store, or those that this instance holds if the store could not be read. */
function collectLocks({ locks, instance: { instanceId, heldLocks } }) {
	if (!locks.error) {
		const owners = new Map(heldLocks.map((lock) => [leaseId(lock), lock.acquiredBy]));
		return locks.held.map((lock) => ({ ...lock, acquiredBy: lock.sharedHolders ? '' : owners.get(leaseId(lock)) }));
	}
	const locksByKey = new Map();
	for (const lock of heldLocks) {
		const leases = 1 + (locksByKey.get(lock.key)?.sharedHolders?.[instanceId] ?? 0);
		const shared = isShared(lock) ? { acquiredBy: '', sharedHolders: { [instanceId]: leases } } : {};
		locksByKey.set(lock.key, { ...lock, instanceId, waiters: [], ...shared });
	}
	return [...locksByKey.values()];
}

/** Orders an exact match of the search first, then the most contended locks, then the oldest. */
function compareLocks(a, b) {
	return (b.key === searchText().trim()) - (a.key === searchText().trim())
		|| b.waiters.length - a.waiters.length
		|| (a.acquiredAt ?? '').localeCompare(b.acquiredAt ?? '')
		|| a.key.localeCompare(b.key);
}

/** Names the job, worker or thread that holds a lock. For other instances, this is inferred from the key. */
function describeOwner(lock, { jobs, workers }) {
	if (lock.acquiredBy) {
		return lock.acquiredBy;
	}
	const job = jobs.find(({ key, running, executions }) =>
		key === lock.key && (running || executions?.[0]?.status === 'CANCELLING'));
	if (job) {
		return `Job '${job.name}'`;
	}
	const worker = workers.find(({ key }) => key === lock.key);
	return worker ? `Worker '${worker.name}'` : '';
}

/**
 * The store does not record a lease's TTL, so the longest time to expiry is the full width of its bar. That makes an
 * abandoned lease look full at first, and the bar therefore turns green only when a renewal has been seen.
 */
function observeLease(lock) {
	const remaining = parseDuration(lock.expiresIn);
	const previous = observedLeases.get(leaseId(lock)) ?? { remaining, longest: 1, renewed: false };
	return { remaining, longest: Math.max(previous.longest, remaining), renewed: previous.renewed || remaining > previous.remaining };
}

function expiryBar(fraction) {
	const bar = element('span', '', 'expiry');
	bar.appendChild(element('i')).style.width = `${100 * fraction}%`;
	return bar;
}

const formatExpiry = (remaining) => (remaining > 10000 * DAY ? 'never' : formatPreciseDuration(remaining));

/** Returns the limit of a semaphore. It is not stored, so it is known only while this instance holds or awaits a permit. */
function permitLimit(key, { heldLocks, awaitedLocks }) {
	const limits = [...heldLocks, ...awaitedLocks].filter((lock) => lock.key === key && lock.limit).map(({ limit }) => limit);
	return limits.length > 0 ? Math.max(...limits) : null;
}

function holderCell(lock, { instance, locks }) {
	if (!lock.sharedHolders) {
		return [instanceLabel(lock.instanceId, instance), element('small', lock.owner)];
	}
	const instances = Object.entries(lock.sharedHolders);
	const total = instances.reduce((sum, [, leases]) => sum + leases, 0);
	const lines = instances.map(([instanceId, leases]) => {
		const line = element('small', `${leases} on `);
		line.append(instanceLabel(instanceId, instance));
		return line;
	});
	const limit = permitLimit(lock.key, instance);
	const prefix = locks.error ? 'at least ' : '';
	const summary = limit ? `Semaphore: ${prefix}${total} of ${count(limit, 'permit')}` : prefix + count(total, 'shared holder');
	return [element('span', summary), ...lines];
}

/** The store knows only how long a key has had shared holders, which for a busy semaphore can be weeks. */
function heldForCell({ key, acquiredAt, sharedHolders }, { instance, time }) {
	const oldestPermit = instance.heldLocks.find((lock) => lock.key === key && lock.limit);
	const since = oldestPermit?.acquiredAt ?? acquiredAt;
	if (!since) {
		return [];
	}
	const age = element('span', formatElapsed(since, time));
	age.title = new Date(since).toLocaleString();
	return sharedHolders ? [age, element('small', oldestPermit ? 'oldest local permit' : 'continuously')] : [age];
}

/**
 * An instance is queued once for an exclusive lock, and once for each of its oldest waiters for permits and read locks.
 * The number of further waiters is known only for this instance.
 */
function waitersCell({ key, waiters, sharedHolders }, { instance }) {
	if (waiters.length === 0) {
		return [];
	}
	const instances = new Set(waiters).size;
	const remote = waiters.filter((id) => id !== instance.instanceId).length;
	const local = instance.awaitedLocks.find((lock) => lock.key === key);
	const total = remote < waiters.length && local ? remote + local.waiterCount : waiters.length;
	const prefix = sharedHolders || instances < waiters.length ? `${remote > 0 ? 'at least ' : ''}${total} on ` : '';
	return [element('span', prefix + count(instances, 'instance')), element('small', `next: ${instanceName(waiters[0])}`)];
}

function lockRow(lock, snapshot) {
	const { key, acquiredAt, revoked } = lock;
	const { remaining, longest, renewed } = observedLeases.get(leaseId(lock));
	const fraction = remaining / longest;
	const holder = holderCell(lock, snapshot);
	if (revoked) {
		holder.push(element('small', 'revoked', 'warning'));
	}
	const expiry = [element('span', formatExpiry(remaining)), expiryBar(fraction)];
	// A lock without an acquisition time has a value that dlock did not write and cannot revoke.
	const actions = writable && acquiredAt && !revoked
		? [actionButton('Force release', key, () => confirmForceRelease(lock, snapshot.time))] : [];
	const healthyClass = renewed ? 'renewed' : '';
	const className = revoked || fraction < 0.4 ? 'expiring' : healthyClass;
	const cells = [[keyLabel(key)], holder, heldForCell(lock, snapshot), expiry, waitersCell(lock, snapshot), actions];
	return { key, className, cells };
}

function confirmForceRelease({ key, instanceId, sharedHolders, waiters }, time) {
	const successor = waiters.length > 0 ? `, and ${instanceName(waiters[0])} was next in the queue` : '';
	const holder = `At ${formatTime(time, true)}, the lock was ${sharedHolders ? 'shared' : `held by ${instanceName(instanceId)}`}${successor}.`;
	const effect = sharedHolders
		? 'The leases of all holders are revoked. The lock becomes available when all of them are released or have expired.'
		: 'The current lease is revoked, even if the holder has changed since. The lock becomes available when the holder '
			+ 'releases it or the lease expires.';
	confirmAction({
		action: `force-release lock '${key}'`,
		explanation: `${holder} ${effect}`,
		confirmLabel: 'Force release',
		perform: () => {
			// The button is about to disappear, and would otherwise keep its row on the page.
			byId('locks-title').focus({ preventScroll: true });
			return request('DELETE', '/locks', { key });
		},
	});
}

/** Says what the list leaves out. Its rows are current, but the scan that finds other instances' locks may be older. */
function describeList(rowCount, truncated, { error, scanAge }) {
	const completeLabel = searchText() ? 'matching' : 'held';
	const parts = [`${rowCount} ${truncated ? 'shown' : completeLabel}`];
	if (truncated) {
		parts.push(searchText() ? 'Only an exact key is sure to be found' : 'Search by key to find others');
	}
	if (!error) {
		parts.push(`Scanned for new locks ${Math.ceil(parseDuration(scanAge) / SECOND)} s ago`);
	}
	return parts.join('. ');
}

function describeEmptyList(truncated, { search }) {
	if (search !== searchText()) {
		return 'Searching...';
	}
	if (truncated) {
		return search ? 'No exact match. Partial matches may be missing.' : 'The list is incomplete. Search for an exact key.';
	}
	return search ? 'No matching lock was found.' : 'No locks were found.';
}

export function renderLocks(snapshot) {
	const { instance, limit, locks: { error } } = snapshot;
	const all = collectLocks(snapshot);
	observedLeases = new Map(all.map((lock) => [leaseId(lock), observeLease(lock)]));
	const locks = all.map((lock) => ({ ...lock, owner: describeOwner(lock, snapshot) }))
		.filter((lock) => matchesSearch(lock.key, lock.owner, ...holderIds(lock)))
		.sort(compareLocks);
	const visible = locks.slice(0, limit);
	const truncated = (error ? instance.truncated : snapshot.locks.truncated) || locks.length > visible.length;
	renderTable('locks', visible.map((lock) => lockRow(lock, snapshot)));
	setText(byId('locks-title'), error ? 'Locks of this instance' : 'Locks');
	setText(byId('locks-summary'), describeList(visible.length, truncated, snapshot.locks));
	setVisible(byId('more-locks'), truncated && limit < MAX_LOCK_LIMIT);
	setVisible(byId('no-locks'), visible.length === 0 && !error);
	setText(byId('no-locks'), describeEmptyList(truncated, snapshot));
}

/** The holder and the position come from the store, because a waiter only knows them as of its last request. */
function awaitedLockRow({ key, waiterCount }, lock, { instance, locks }) {
	const holder = lock ? instanceLabel(lock.instanceId, instance) : muted(locks.error ? 'unknown' : 'being handed over');
	const position = (lock?.waiters.indexOf(instance.instanceId) ?? -1) + 1;
	return { key, cells: [[keyLabel(key)], [holder], [element('span', position || '')], [element('span', waiterCount)]] };
}

export function renderAwaitedLocks(snapshot) {
	const { instance, locks, limit } = snapshot;
	const locksByKey = new Map(collectLocks(snapshot).map((lock) => [lock.key, lock]));
	// A request that is on its way to the store, such as the claim of a job, is not waiting for anyone yet.
	const isWaiting = ({ key, kind, position }) => position || (kind !== 'JOB' && (locks.error || locksByKey.has(key)));
	const awaited = instance.awaitedLocks.slice(0, limit).filter(isWaiting)
		.filter(({ key }) => matchesSearch(key, locksByKey.get(key)?.instanceId));
	renderTable('awaited-locks', awaited.map((wait) => awaitedLockRow(wait, locksByKey.get(wait.key), snapshot)));
	setVisible(byId('more-awaited-locks'), instance.awaitedLocks.length > limit);
	setText(byId('more-awaited-locks'), `This instance is waiting for more than ${count(limit, 'lock')}.`);
}
