'use strict';

// The dlock dashboard. It polls the endpoint's resources and renders them into the tables of dashboard.html.
// Lock keys and exception messages are untrusted, so data only ever enters the document as text.

const SECOND = 1000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;

const REFRESH_INTERVAL = SECOND;
const REQUEST_TIMEOUT = 10 * SECOND;
// Listing the locks of all instances scans the store, so it is polled less often.
const LOCK_SCAN_INTERVAL = 10 * SECOND;
const SCANS_AFTER_ACTION = 5;
const INITIAL_LOCK_LIMIT = 50;
const MAX_LOCK_LIMIT = 500;
// The instance ID of a lock that is held through permits or read locks.
const SHARED = 'shared';

const byId = (id) => document.getElementById(id);
const meta = (name) => document.querySelector(`meta[name=${name}]`);
const writable = meta('writable').content === 'true';

const state = {
	instance: null,
	jobs: [],
	unprotectedTasks: [],
	workers: [],
	scan: null, // the locks of all instances
	searchedKey: '', // the search text of the last completed lookup
	searchedLock: null, // the lock whose key equals the search text, which a truncated scan may miss
	lastScanAt: 0,
	forcedScans: 0,
	lockLimit: INITIAL_LOCK_LIMIT,
	revokedLeases: new Set(),
	longestExpiry: new Map(), // by key, the full width of the expiry bar
	clockSkew: 0,
	refreshing: false,
	staleSince: null,
	refreshError: '',
	actionError: '',
};

// Requests

/** Sends a request to the endpoint. Keys and names are sent as parameters because a path cannot carry every character. */
async function request(method, resource, parameters = {}, body = undefined) {
	const query = new URLSearchParams(parameters);
	// X-Requested-With stops Spring Security from opening the browser's password prompt, which would block the request.
	const headers = { Accept: 'application/json', 'X-Requested-With': 'XMLHttpRequest' };
	if (method !== 'GET') {
		addCsrfToken(query, headers);
	}
	if (body) {
		headers['Content-Type'] = 'application/json';
	}
	const response = await fetch(`${location.origin}${location.pathname}${resource}?${query}`, {
		method,
		headers,
		body: JSON.stringify(body),
		cache: 'no-store',
		redirect: 'manual',
		signal: AbortSignal.timeout(REQUEST_TIMEOUT),
	});
	state.clockSkew = Date.parse(response.headers.get('Date')) - Date.now() || 0;
	const content = await response.json().catch(() => null);
	if (!response.ok) {
		throw Object.assign(new Error(describeError(response, content)), { status: response.status });
	}
	return { ...content, receivedAt: Date.now() };
}

function addCsrfToken(query, headers) {
	const csrf = meta('csrf');
	if (csrf.dataset.parameter) {
		query.set(csrf.dataset.parameter, csrf.content);
	}
	if (csrf.dataset.header) {
		headers[csrf.dataset.header] = csrf.content;
	}
}

function describeError(response, content) {
	if (response.type === 'opaqueredirect' || response.status === 401) {
		return 'Your session has expired. Reload the page to log in again.';
	}
	if (response.status === 403) {
		return 'Access was denied. You lack the permission, or your session has expired.';
	}
	if (!content?.message) {
		return `HTTP status ${response.status}`;
	}
	return content.message.replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, (time) => formatTime(time, true));
}

// Formatting

const serverNow = () => Date.now() + state.clockSkew;
const count = (amount, noun) => `${amount} ${noun}${amount === 1 ? '' : 's'}`;

/** Converts an ISO-8601 duration such as PT1M30.5S to milliseconds. */
function parseDuration(duration = '') {
	const [, hours = 0, minutes = 0, seconds = 0] = duration.match(/^PT(?:(\d+)H)?(?:(\d+)M)?(?:([\d.]+)S)?$/) ?? [];
	return hours * HOUR + minutes * MINUTE + seconds * SECOND;
}

function formatDuration(millis) {
	if (millis < MINUTE) {
		return `${Math.max(0, Math.floor(millis / SECOND))} s`;
	}
	if (millis >= 2 * DAY) {
		return `${Math.floor(millis / DAY)} days`;
	}
	const hours = Math.floor(millis / HOUR);
	const minutes = Math.floor((millis % HOUR) / MINUTE);
	if (hours === 0) {
		return `${minutes} min`;
	}
	return minutes === 0 ? `${hours} h` : `${hours} h ${minutes} min`;
}

function formatPreciseDuration(millis) {
	if (millis < SECOND) {
		return `${Math.round(millis)}\u00a0ms`;
	}
	return millis < MINUTE ? `${(millis / SECOND).toFixed(1)}\u00a0s` : formatDuration(millis);
}

const formatAge = (instant) => formatDuration(serverNow() - Date.parse(instant));

function formatTime(instant, withSeconds = false) {
	const time = new Date(instant);
	const second = withSeconds ? '2-digit' : undefined;
	const timeOfDay = time.toLocaleTimeString([], { hour: '2-digit', minute: '2-digit', second, hourCycle: 'h23' });
	if (time.toDateString() === new Date(serverNow()).toDateString()) {
		return timeOfDay;
	}
	const withinWeek = Math.abs(serverNow() - time) < 6 * DAY;
	const day = time.toLocaleDateString([], withinWeek ? { weekday: 'short' } : { month: 'short', day: 'numeric' });
	return `${day} ${timeOfDay}`;
}

// An instance ID has the form <application>@<host>:<pid>-<random suffix>. In a container, the PID is always 1.
const instanceName = (instanceId) => instanceId.replace(/-[0-9a-z]+$/, '');
const hostName = (instanceId) => instanceName(instanceId).replace(/^.*@|:1$/g, '');

// Elements

function element(tag, text = '', className = '') {
	const node = document.createElement(tag);
	node.textContent = text;
	node.className = className;
	return node;
}

const muted = (text) => element('span', text, 'muted');

/** Renders a key or name that wraps after a separator, but not inside a word. */
function keyLabel(key) {
	const label = element('span', '', 'key');
	for (const part of key.split(/(?<=[.:/_-])/)) {
		label.append(part, element('wbr'));
	}
	return label;
}

function instanceLabel(instanceId) {
	if (instanceId === SHARED) {
		return element('span', 'shared');
	}
	if (instanceId === state.instance.instanceId) {
		return element('span', 'this instance', 'local');
	}
	const label = element('span', instanceName(instanceId), 'id');
	label.title = instanceId;
	return label;
}

function actionButton(label, target, onclick) {
	const button = element('button', label);
	button.setAttribute('aria-label', `${label} ${target}`);
	button.onclick = onclick;
	return button;
}

const searchText = () => byId('search').value;
const matchesSearch = (...texts) => texts.join(' ').toLowerCase().includes(searchText().toLowerCase());
const focusableIn = (cell) => [...cell.querySelectorAll('button, [tabindex="0"]')];

/** Updates a table in place, so that unchanged cells keep their focus, text selection and tooltips. */
function renderTable(id, rows) {
	const table = byId(id);
	const body = table.tBodies[0];
	const focusedCell = document.activeElement.closest(`#${id} td`);
	const focusIndex = focusedCell ? focusableIn(focusedCell).indexOf(document.activeElement) : -1;
	const obsoleteRows = new Map([...body.rows].map((row) => [row.dataset.key, row]));
	rows.forEach(({ key, cells, className = '' }, index) => {
		const row = obsoleteRows.get(key) ?? element('tr');
		obsoleteRows.delete(key);
		row.dataset.key = key;
		row.className = className;
		row.setAttribute('role', 'row');
		cells.forEach((content, column) => renderCell(row, table.tHead.rows[0].cells[column], content));
		if (body.rows[index] !== row) {
			body.insertBefore(row, body.rows[index] ?? null);
		}
	});
	obsoleteRows.forEach((row) => row.remove());
	table.hidden = rows.length === 0;
	// Replacing a button or moving a row drops the focus, which would send keyboard users back to the top.
	if (focusedCell && !focusedCell.contains(document.activeElement)) {
		const candidates = focusableIn(focusedCell);
		(candidates[focusIndex] ?? candidates[0])?.focus({ preventScroll: true });
	}
}

function renderCell(row, header, content) {
	const cell = row.cells[header.cellIndex] ?? row.appendChild(element('td'));
	cell.setAttribute('role', 'cell');
	// On narrow screens, the stylesheet shows this label instead of the table header.
	if (header.cellIndex > 0 && !header.firstElementChild) {
		cell.dataset.label = header.textContent;
	}
	const signature = content.map((node) => node.outerHTML).join('');
	if (cell.dataset.signature !== signature) {
		cell.replaceChildren(...content);
		cell.dataset.signature = signature;
	}
}

// Locks

const leaseId = ({ key, fencingToken }) => `${fencingToken} ${key}`;
const isShared = ({ kind }) => kind === 'SEMAPHORE' || kind === 'READ_LOCK';
const holderIds = ({ instanceId, sharedHolders }) => (sharedHolders ? Object.keys(sharedHolders) : [instanceId]);

/** Merges the last scan of the store with the more recent list of locks that this instance holds. */
function collectLocks() {
	const { instanceId, heldLocks, truncated, receivedAt } = state.instance;
	const locks = new Map();
	for (const lock of state.scan?.locks ?? []) {
		locks.set(lock.key, { ...lock, receivedAt: state.scan.receivedAt });
	}
	if (state.searchedLock) {
		locks.set(state.searchedLock.key, state.searchedLock);
	}
	const heldKeys = new Set(heldLocks.map((lock) => lock.key));
	for (const lock of locks.values()) {
		const onlyLocal = holderIds(lock).every((id) => id === instanceId);
		const releasedSinceScan = onlyLocal && !heldKeys.has(lock.key) && lock.receivedAt < receivedAt;
		if (releasedSinceScan && !truncated) {
			locks.delete(lock.key);
		}
	}
	for (const lock of heldLocks) {
		const known = locks.get(lock.key);
		const local = { ...lock, instanceId, receivedAt, waiters: known?.waiters ?? [] };
		if (!isShared(lock)) {
			locks.set(lock.key, local);
		}
		else if (!known?.sharedHolders) {
			// Local numbers never amend those of a scan, because the sum of two moments could exceed the limit.
			const sharedHolders = { [instanceId]: heldLocks.filter(({ key }) => key === lock.key).length };
			locks.set(lock.key, { ...local, acquiredBy: '', sharedHolders, partial: true });
		}
	}
	return [...locks.values()].filter((lock) => matchesSearch(lock.key, describeOwner(lock))).sort(compareLocks);
}

/** Orders an exact match of the search first, then the most contended locks, then the oldest. */
function compareLocks(a, b) {
	return (b.key === searchText()) - (a.key === searchText())
		|| b.waiters.length - a.waiters.length
		|| (a.acquiredAt ?? '').localeCompare(b.acquiredAt ?? '')
		|| a.key.localeCompare(b.key);
}

/** Names the job, worker or thread that holds a lock. For other instances, this is inferred from the key. */
function describeOwner(lock) {
	if (lock.acquiredBy) {
		return lock.acquiredBy;
	}
	const job = state.jobs.find(({ key, running, executions }) =>
		key === lock.key && (running || executions?.[0]?.status === 'CANCELLING'));
	if (job) {
		return `Job '${job.name}'`;
	}
	const worker = state.workers.find(({ key }) => key === lock.key);
	return worker ? `Worker '${worker.name}'` : '';
}

function expiryBar(remaining, fraction) {
	const bar = element('span', '', 'expiry');
	const fill = bar.appendChild(element('i'));
	fill.style.width = `${100 * fraction}%`;
	if (remaining > 0 && remaining < DAY && !matchMedia('(prefers-reduced-motion: reduce)').matches) {
		fill.animate({ width: [fill.style.width, '0%'] }, remaining);
	}
	return bar;
}

function formatExpiry(remaining) {
	if (remaining > 10000 * DAY) {
		return 'never';
	}
	return remaining > 0 ? formatPreciseDuration(remaining) : 'refreshing';
}

/** Returns the limit of a semaphore. It is not stored, so it is known only while this instance holds or awaits a permit. */
function permitLimit(key) {
	const { heldLocks, awaitedLocks } = state.instance;
	const limits = [...heldLocks, ...awaitedLocks].filter((lock) => lock.key === key && lock.limit).map(({ limit }) => limit);
	return limits.length > 0 ? Math.max(...limits) : null;
}

function holderCell(lock) {
	if (!lock.sharedHolders) {
		return [instanceLabel(lock.instanceId), element('small', describeOwner(lock))];
	}
	const instances = Object.entries(lock.sharedHolders);
	const total = instances.reduce((sum, [, leases]) => sum + leases, 0);
	const lines = instances.map(([instanceId, leases]) => {
		const line = element('small', `${leases} on `);
		line.append(instanceLabel(instanceId));
		return line;
	});
	const limit = permitLimit(lock.key);
	const prefix = lock.partial ? 'at least ' : '';
	const summary = limit ? `Semaphore: ${prefix}${total} of ${count(limit, 'permit')}` : prefix + count(total, 'shared holder');
	return [element('span', summary), ...lines];
}

/** The store knows only how long a key has had shared holders, which for a busy semaphore can be weeks. */
function heldForCell({ key, acquiredAt, sharedHolders }) {
	const oldestPermit = state.instance.heldLocks.find((lock) => lock.key === key && lock.limit);
	const since = oldestPermit?.acquiredAt ?? acquiredAt;
	if (!since) {
		return [];
	}
	const age = element('span', formatAge(since));
	age.title = new Date(since).toLocaleString();
	return sharedHolders ? [age, element('small', oldestPermit ? 'oldest local permit' : 'continuously')] : [age];
}

/**
 * An instance is queued once for an exclusive lock, and once for each of its oldest waiters for permits and read locks.
 * The number of further waiters is known only for this instance.
 */
function waitersCell({ key, waiters, sharedHolders }) {
	if (waiters.length === 0) {
		return [];
	}
	const instances = new Set(waiters).size;
	const remote = waiters.filter((id) => id !== state.instance.instanceId).length;
	const local = state.instance.awaitedLocks.find((lock) => lock.key === key);
	const total = remote < waiters.length && local ? remote + local.waiterCount : waiters.length;
	const prefix = sharedHolders || instances < waiters.length ? `${remote > 0 ? 'at least ' : ''}${total} on ` : '';
	return [element('span', prefix + count(instances, 'instance')), element('small', `next: ${instanceName(waiters[0])}`)];
}

function lockRow(lock) {
	const { key, acquiredAt } = lock;
	const revoked = state.revokedLeases.has(leaseId(lock));
	const remaining = parseDuration(lock.expiresIn) - (Date.now() - lock.receivedAt);
	const longest = Math.max(state.longestExpiry.get(key) ?? 1, remaining);
	state.longestExpiry.set(key, longest);
	const fraction = Math.max(0, remaining / longest);

	const holder = holderCell(lock);
	if (revoked) {
		holder.push(element('small', 'revoked', 'warning'));
	}
	const expiry = [element('span', formatExpiry(remaining)), expiryBar(remaining, fraction)];
	const actions = [];
	// A lock without an acquisition time has a value that dlock did not write and cannot revoke.
	if (writable && acquiredAt && !revoked) {
		actions.push(actionButton('Force release', key, () => confirmForceRelease(key)));
	}
	const className = revoked || fraction < 0.4 ? 'expiring' : '';
	return { key, className, cells: [[keyLabel(key)], holder, heldForCell(lock), expiry, waitersCell(lock), actions] };
}

function renderLocks() {
	const locks = collectLocks();
	const visible = locks.slice(0, state.lockLimit);
	const truncated = state.instance.truncated || state.scan?.truncated || locks.length > visible.length;
	renderTable('locks', visible.map(lockRow));
	byId('locks-title').textContent = state.scan ? 'Locks' : 'Locks of this instance';
	byId('locks-summary').textContent = truncated && !searchText()
		? `${visible.length} shown. Search by key to find others`
		: `${visible.length} ${truncated ? 'shown' : 'held'}`;
	byId('more-locks').hidden = !truncated || state.lockLimit === MAX_LOCK_LIMIT;
	byId('no-locks').hidden = visible.length > 0 || !state.scan;
	const noneHeld = searchText() ? 'No matching lock is held.' : 'No locks are held.';
	const searchResult = state.searchedKey === searchText() ? 'No exact match. Partial matches may be missing.' : 'Searching...';
	const noneFound = searchText() ? searchResult : 'The list is incomplete. Search for an exact key.';
	byId('no-locks').textContent = truncated ? noneFound : noneHeld;
}

function awaitedLockRow({ key, holder, position, waiterCount }) {
	const local = state.instance.heldLocks.find((lock) => lock.key === key);
	const holderId = local && !isShared(local) ? state.instance.instanceId : holder;
	const holderLabel = holderId ? instanceLabel(holderId) : muted('unknown');
	return { key, cells: [[keyLabel(key)], [holderLabel], [element('span', position)], [element('span', waiterCount)]] };
}

// Executions

const STATUSES = {
	RUNNING: { symbol: '▸', label: 'running' },
	SUCCEEDED: { symbol: '✓', label: 'succeeded' },
	FAILED: { symbol: '✕', label: 'failed', unsuccessful: true, retryable: true },
	UNKNOWN: { symbol: '?', label: 'outcome not reported yet' },
	ABANDONED: { symbol: '✕', label: 'abandoned', unsuccessful: true },
	INTERRUPTED: { symbol: '!', label: 'interrupted', unsuccessful: true, retryable: true },
	CANCELLING: { symbol: '■', label: 'cancellation requested' },
	CANCELLED: { symbol: '■', label: 'cancelled' },
};

/** Whether a job runs so often that its times are shown with seconds. */
function isFrequent(executions) {
	const times = executions.filter(({ attempt }) => attempt).map(({ scheduledTime }) => Date.parse(scheduledTime));
	const averagePeriod = (times[0] - times.at(-1)) / times.length;
	return averagePeriod > 0 && averagePeriod < 5 * MINUTE;
}

/** Adds to each execution of a job what its display needs to know about the others, such as its retry. */
function annotateExecutions({ executions = [], retryPending }) {
	const withSeconds = isFrequent(executions);
	return executions.map((execution, index) => {
		const annotated = { ...execution, withSeconds, className: execution.status.toLowerCase() };
		if (STATUSES[execution.status].retryable && execution.attempt) {
			// A manual execution, which has no attempt number, only affects retries if it succeeds.
			const later = executions.slice(0, index).filter(({ attempt, status }) => attempt || status === 'SUCCEEDED');
			annotated.retry = later.findLast(({ scheduledTime }) => scheduledTime === execution.scheduledTime);
			annotated.retryPending = retryPending && later.length === 0;
		}
		if (annotated.retry || annotated.retryPending) {
			annotated.className = 'retried';
		}
		return annotated;
	});
}

/** Summarizes an execution, for example "failed at 02:03 on web-2, retried on web-1". */
function describeExecution({ status, startedAt, duration, instanceId, attempt, withSeconds, retry, retryPending }) {
	// Only an operator's cancellation records a duration while the execution may still be running.
	const label = status === 'CANCELLING' && !duration ? 'lock lost' : STATUSES[status].label;
	const end = duration ? ` at ${formatTime(Date.parse(startedAt) + parseDuration(duration), withSeconds)}` : '';
	const parts = [`${label}${end} on ${hostName(instanceId)}`];
	if (status === 'RUNNING') {
		parts.push(`started at ${formatTime(startedAt, withSeconds)}`);
	}
	if (status === 'CANCELLING') {
		parts.push('may still be running');
	}
	if (status === 'SUCCEEDED') {
		parts.push(`took ${formatPreciseDuration(parseDuration(duration))}`);
	}
	if (attempt > 1) {
		parts.push(`attempt ${attempt}`);
	}
	if (retry) {
		parts.push(`retried on ${hostName(retry.instanceId)}`);
	}
	if (retryPending) {
		parts.push('retry pending');
	}
	return parts.join(', ');
}

function executionDetails({ detail, skipped }) {
	const details = detail ? [detail] : [];
	if (skipped > 0) {
		details.push(`Skipped ${count(skipped, 'scheduled execution')} while running`);
	}
	return details;
}

function executionSummary(execution) {
	const headline = `${STATUSES[execution.status].symbol} ${describeExecution(execution)}`;
	const details = executionDetails(execution).map((detail) => element('small', detail));
	return [element('span', headline, execution.className), ...details];
}

function executionIcon(execution) {
	const lines = [describeExecution(execution), ...executionDetails(execution)];
	if (execution.attempt) {
		lines.push(`Scheduled for ${formatTime(execution.scheduledTime, execution.withSeconds)}`);
	}
	lines.push(execution.instanceId);
	const icon = element('i', STATUSES[execution.status].symbol, execution.className);
	icon.setAttribute('role', 'img');
	icon.setAttribute('aria-label', lines.join('\n'));
	return icon;
}

/** Renders the history as a single tab stop, within which the arrow keys move the focus. */
function executionHistory(executions) {
	const history = element('span', '', 'history');
	history.append(...executions.map(executionIcon));
	history.firstChild.tabIndex = 0;
	history.onkeydown = ({ key, target }) => {
		const next = { ArrowRight: target.nextElementSibling, ArrowLeft: target.previousElementSibling }[key];
		if (next) {
			target.tabIndex = -1;
			next.tabIndex = 0;
			next.focus();
		}
	};
	return history;
}

// Jobs and workers

const JOB_ACTIONS = {
	run: {
		label: 'Run',
		participle: 'started',
		explanation: 'The job starts immediately on this instance, unless its lock is held.',
	},
	cancel: {
		label: 'Cancel',
		participle: 'cancelled',
		explanation: 'A running execution is interrupted, and pending retries are dropped. The lock is released when the '
			+ 'execution ends or its lease expires. Code that ignores interrupts keeps running without the lock.',
	},
	pause: {
		label: 'Pause',
		participle: 'paused',
		explanation: 'No instance starts scheduled executions or retries until the job is resumed. A running execution continues.',
	},
	resume: {
		label: 'Resume',
		participle: 'resumed',
		explanation: 'The job runs at its next scheduled time. Executions that were missed during the pause are skipped.',
	},
};

function availableActions({ key, scheduling, running, retryPending, pause, executions }) {
	if (!writable || !key || scheduling === 'NONE') {
		return [];
	}
	const actions = [];
	if (scheduling === 'SCHEDULED' && !running) {
		actions.push('run');
	}
	if (running || retryPending || executions?.[0]?.status === 'UNKNOWN') {
		actions.push('cancel');
	}
	if (pause) {
		actions.push('resume');
	}
	else if (scheduling === 'SCHEDULED') {
		actions.push('pause');
	}
	return actions;
}

function describeSchedule({ scheduling, schedule }) {
	if (scheduling === 'NONE') {
		return 'called by the application';
	}
	if (scheduling === 'NOT_SCHEDULED') {
		return 'not scheduled on this instance';
	}
	const format = (period) => formatPreciseDuration(parseDuration(period));
	return schedule.replace(/\bevery (PT[\dHMS.]+)/g, (match, period) => `every ${format(period)}`)
		.replace(/\bafter (PT[\dHMS.]+)/g, (match, delay) => `${format(delay)} after each execution`)
		.replace(/(^|, )cron /g, '$1');
}

function describeMissingHistory(job) {
	if (!job.executions) {
		return 'unknown';
	}
	return job.scheduling === 'NONE' ? 'not recorded' : 'none yet';
}

function lastExecutionCell(job, executions) {
	const content = executions.length > 0 ? executionSummary(executions[0]) : [muted(describeMissingHistory(job))];
	if (job.problem && !job.overdueSince) {
		// The failure that needs attention can be older than the latest execution.
		const failure = executions.find(({ attempt, status, className }) =>
			attempt && STATUSES[status].unsuccessful && className !== 'retried');
		if (failure && failure !== executions[0]) {
			content.unshift(...executionSummary(failure));
		}
	}
	if (job.overdueSince) {
		content.push(element('small', `overdue since ${formatTime(job.overdueSince)}`, 'error'));
	}
	if (job.error) {
		content.push(element('small', job.error, 'error'));
	}
	return content;
}

function nextExecutionCell({ pause, nextExecution, scheduling }, withSeconds) {
	if (pause) {
		return [element('span', 'paused', 'warning'), element('small', `since ${formatTime(pause.since)} by ${pause.by}`)];
	}
	if (nextExecution) {
		return [element('span', formatTime(nextExecution, withSeconds))];
	}
	return [muted(scheduling === 'NONE' ? 'when called' : 'unknown')];
}

function jobRow(job) {
	const { name, key } = job;
	const executions = annotateExecutions(job);
	const title = [keyLabel(name), element('small', describeSchedule(job))];
	if (key && !key.endsWith(name)) {
		title.push(element('small', `lock ${key}`));
	}
	const history = executions.length > 0 ? executionHistory(executions) : muted(describeMissingHistory(job));
	const next = nextExecutionCell(job, executions[0]?.withSeconds);
	const actions = availableActions(job)
		.map((action) => actionButton(JOB_ACTIONS[action].label, name, () => confirmJobAction(name, action)));
	return { key: name, cells: [title, lastExecutionCell(job, executions), [history], next, actions] };
}

/** Orders jobs with a problem first, and jobs without a schedule last. */
function compareJobs(a, b) {
	return Boolean(b.problem) - Boolean(a.problem)
		|| (a.scheduling === 'NONE') - (b.scheduling === 'NONE')
		|| a.name.localeCompare(b.name);
}

function renderJobSummary(jobs) {
	const failingJobs = jobs.filter(({ problem }) => problem).length;
	const failingWorkers = searchText() ? 0 : state.workers.filter(isWorkerFailing).length;
	const pausedJobs = jobs.filter(({ pause }) => pause).length;
	const parts = [];
	if (failingJobs > 0) {
		parts.push(`${count(failingJobs, 'job')} failing`);
	}
	if (failingWorkers > 0) {
		parts.push(`${count(failingWorkers, 'worker')} failing`);
	}
	const healthy = parts.length === 0;
	if (healthy) {
		parts.push('no problems');
	}
	if (pausedJobs > 0) {
		parts.push(`${pausedJobs} paused`);
	}
	const historyKnown = jobs.every(({ executions }) => executions);
	byId('jobs-summary').textContent = historyKnown ? parts.join(', ') : '';
	byId('jobs-summary').className = healthy ? 'muted' : 'error';
}

function renderJobs() {
	const jobs = state.jobs.filter(({ name, key }) => matchesSearch(name, key)).sort(compareJobs);
	const tasks = state.unprotectedTasks.filter((task) => matchesSearch(task));
	byId('jobs-section').hidden = jobs.length === 0 && tasks.length === 0;
	renderJobSummary(jobs);
	renderTable('jobs', jobs.map(jobRow));
	const details = byId('unprotected-tasks');
	details.hidden = tasks.length === 0;
	details.querySelector('summary').textContent = `${count(tasks.length, 'scheduled method')} without @SingletonJob, running on every instance`;
	details.querySelector('ul').replaceChildren(...tasks.map((task) => element('li', task, 'id')));
}

/** A failed worker is restarted within a minute, so one that keeps failing always has a recent failure. */
function isWorkerFailing({ instanceId, lastFailure }) {
	if (!instanceId && state.instance.store.available) {
		return true;
	}
	if (!lastFailure) {
		return false;
	}
	const failedAt = Date.parse(lastFailure.startedAt) + parseDuration(lastFailure.duration);
	return serverNow() - failedAt < 2 * MINUTE;
}

function workerLocation({ instanceId }) {
	if (instanceId) {
		return instanceLabel(instanceId);
	}
	return state.instance.store.available ? element('span', 'no instance', 'error') : muted('unknown');
}

function workerRow(worker) {
	const { name, runningSince, lastFailure } = worker;
	const since = runningSince ? [element('span', formatTime(runningSince))] : [];
	const failure = [];
	if (lastFailure) {
		failure.push(element('span', describeExecution(lastFailure), isWorkerFailing(worker) ? 'error' : ''));
		failure.push(element('small', lastFailure.detail));
	}
	return { key: name, cells: [[keyLabel(name)], [workerLocation(worker)], since, failure] };
}

function renderWorkers() {
	const workers = state.workers.filter(({ name, key }) => matchesSearch(name, key));
	byId('workers-section').hidden = workers.length === 0;
	renderTable('workers', workers.map(workerRow));
}

// Page

function renderInstance() {
	const { instanceId, version, startedAt, store, awaitedLocks } = state.instance;
	byId('store').className = store.available ? 'muted' : 'muted error';
	byId('store').textContent = store.description;
	byId('store-warnings').hidden = store.warnings.length === 0;
	byId('store-warnings').replaceChildren(...store.warnings.map((warning) => element('li', warning)));
	byId('instance').textContent = `${instanceId}, dlock ${version}, started ${formatAge(startedAt)} ago`;
	renderTable('awaited-locks', awaitedLocks.map(awaitedLockRow));
}

function render() {
	if (state.instance) {
		renderJobs();
		renderWorkers();
		renderLocks();
		renderInstance();
	}
}

function renderAlert() {
	const text = [state.actionError, state.refreshError].filter(Boolean).join('\n');
	byId('alert').hidden = !text;
	// Screen readers announce every assignment, even of the same text.
	if (byId('alert').textContent !== text) {
		byId('alert').textContent = text;
	}
}

// Polling

function isScanDue() {
	if (state.forcedScans > 0 || Date.now() - state.lastScanAt >= LOCK_SCAN_INTERVAL) {
		return true;
	}
	if (!state.scan || state.scan.truncated) {
		return false;
	}
	// A job that has just started on another instance holds a lock that the last scan did not find.
	return state.jobs.some(({ key, running }) => running && !state.scan.locks.some((lock) => lock.key === key));
}

async function findLock(key) {
	try {
		return await request('GET', '/locks', { key });
	}
	catch (error) {
		// The search text does not have to be the key of a held lock, or even a valid key.
		if (error.status === 404 || error.status === 400) {
			return null;
		}
		throw error;
	}
}

function discardScan(reason) {
	state.scan = null;
	state.searchedLock = null;
	state.refreshError = `Only the locks of this instance are shown. ${reason}`;
}

async function scanLocks() {
	const { description, available, unavailableSince, unavailableReason } = state.instance.store;
	if (!available) {
		discardScan(`${description} has been unavailable since ${formatTime(unavailableSince, true)} (${unavailableReason}).`);
		state.lastScanAt = 0;
		return;
	}
	if (!isScanDue()) {
		return;
	}
	state.forcedScans = Math.max(0, state.forcedScans - 1);
	const key = searchText();
	try {
		state.scan = await request('GET', '/locks', { limit: key ? MAX_LOCK_LIMIT : state.lockLimit });
		state.searchedLock = key ? await findLock(key) : null;
		state.searchedKey = key;
		state.refreshError = '';
	}
	catch (error) {
		discardScan(error.message);
	}
	state.lastScanAt = Date.now();
}

async function refresh() {
	if (document.hidden || state.refreshing) {
		return;
	}
	state.refreshing = true;
	try {
		const [instance, { jobs, unprotectedTasks }, { workers }] = await Promise.all(
			['', '/jobs', '/workers'].map((resource) => request('GET', resource)));
		Object.assign(state, { instance, jobs, unprotectedTasks, workers });
		await scanLocks();
		render();
		state.staleSince = null;
	}
	catch (error) {
		state.staleSince ??= formatTime(serverNow(), true);
		state.refreshError = `The dashboard has not been updated since ${state.staleSince}. ${error.message}`;
		state.lastScanAt = 0;
	}
	renderAlert();
	document.querySelector('main').classList.toggle('stale', state.staleSince !== null);
	state.refreshing = false;
}

// Actions

/** Performs an action once the user has confirmed it. A failure stays visible until the next action. */
function confirmAction({ title, explanation, confirmLabel, failureMessage, perform }) {
	const dialog = byId('confirmation');
	byId('confirmation-title').textContent = title;
	byId('confirmation-text').textContent = explanation;
	byId('confirm').textContent = confirmLabel;
	dialog.returnValue = '';
	dialog.onclose = async () => {
		if (dialog.returnValue !== 'confirm') {
			return;
		}
		state.actionError = '';
		try {
			await perform();
			state.forcedScans = SCANS_AFTER_ACTION;
			refresh();
		}
		catch (error) {
			// Without a response, or if the store timed out, the action may have taken effect.
			const outcomeUnknown = error.status === undefined || error.status >= 500;
			state.actionError = `${outcomeUnknown ? 'The outcome of the action is unknown.' : failureMessage} ${error.message}`;
			renderAlert();
		}
	};
	dialog.showModal();
}

function confirmJobAction(name, action) {
	const { label, participle, explanation } = JOB_ACTIONS[action];
	confirmAction({
		title: `${label} ${name}?`,
		explanation,
		confirmLabel: `${label} job`,
		failureMessage: `The job was not ${participle}.`,
		perform: () => request('POST', '/jobs', { name }, { action }),
	});
}

function confirmForceRelease(key) {
	const lock = collectLocks().find((candidate) => candidate.key === key);
	if (!lock) {
		return;
	}
	const successor = lock.waiters.length > 0 ? ` ${instanceName(lock.waiters[0])} is next in the queue.` : '';
	const effect = lock.sharedHolders
		? 'The leases of all holders are revoked. The lock becomes available when all of them are released or have expired.'
		: `The lock was last seen held by ${instanceName(lock.instanceId)}. The current lease is revoked, even if the holder has changed since. The lock becomes available when the holder releases it or the lease expires.`;
	confirmAction({
		title: `Force-release ${key}?`,
		explanation: effect + successor,
		confirmLabel: 'Force release',
		failureMessage: 'The lock was not released.',
		perform: async () => state.revokedLeases.add(leaseId(await request('DELETE', '/locks', { key }))),
	});
}

byId('more-locks').onclick = () => {
	state.lockLimit = MAX_LOCK_LIMIT;
	state.forcedScans = 1;
	refresh();
};
byId('search').value = new URLSearchParams(location.search).get('key') ?? '';
byId('search').oninput = () => {
	state.forcedScans = 1;
	render();
};
byId('store').textContent = '';
document.onvisibilitychange = refresh;
refresh();
setInterval(refresh, REFRESH_INTERVAL);
