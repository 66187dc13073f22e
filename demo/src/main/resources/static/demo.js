'use strict';

// The demo page. It polls every instance and renders one table column for each.

const POLL_INTERVAL = 400;
const REQUEST_TIMEOUT = 2000;
const RESTART_DELAY_SECONDS = 10;
// A message about an event gives way to the introduction after this time.
const MESSAGE_LIFETIME = 30000;
const ELECTION_EVENT_ROWS = 3;
const LOCK_EVENT_ROWS = 4;
const MAX_PINNED_EVENTS = 2;
// The job runs every second, so an invoice that waits this long has been held up.
const DELAY_THRESHOLD = 1500;

const ROLES = { MASTER: 'Master', REPLICA: 'Replica', CONNECTING: 'Connecting', SWITCHING: 'Switching', DOWN: 'Down' };

const OUTCOMES = { SUCCEEDED: 'completed', CANCELLING: 'being cancelled', CANCELLED: 'cancelled' };

const FAULTS = {
	KILL: { label: 'Kill', path: '/demo/kill', message: `was killed. The launcher restarts it after ${RESTART_DELAY_SECONDS} seconds.` },
	PAUSE: { label: 'Pause', path: '/demo/pause', message: 'is charging an invoice, and simulates a 15-second GC pause just before the commit.' },
};

const find = (selector) => document.querySelector(selector);
const url = (port, path) => `${location.protocol}//${location.hostname}:${port}${path}`;
const sleep = (millis) => new Promise((resolve) => setTimeout(resolve, millis));
const toSeconds = (millis) => Math.max(0, Math.round(millis / 1000));
const formatTime = (time) => new Date(time).toLocaleTimeString([], { hourCycle: 'h23' });

const messages = new Map(['#message', '#redis-message', '#switch-message', '#job-paused']
	.map((selector) => [selector, { initial: find(selector).textContent, shownAt: 0 }]));
const instances = [];
const rejectedInvoices = new Set();
const pendingRequests = new Map();
let leader;
// When the data that all instances share was last requested successfully.
let updatedAt = 0;
// The failover that is under way, until all servers have their new roles and an instance is the leader.
let failover;
// The master and the leader's term when no failover was last under way.
let settled = {};

const wasHeld = ({ detail }) => detail.endsWith('HELD');
const isOnline = (instance) => instance.state === 'leader' || instance.state === 'follower';
const isPausing = (instance) => instance.fault?.kind === 'PAUSE';
const isAnyOnline = () => instances.some(isOnline);
// Until its request times out, a paused instance counts as online, but it is not the latest to respond.
const latestResponder = () => instances.reduce((a, b) => (b.respondedAt > a.respondedAt ? b : a));
const currentMaster = () => find('#servers .master strong')?.textContent;
const currentTerm = () => leader?.state === 'leader' ? leader.electedAt : undefined;
const instanceName = (instanceId) => instances.find(({ id }) => instanceId.startsWith(`${id}-`))?.name;

async function send(method, port, path, signal) {
	const response = await fetch(url(port, path), {
		method,
		headers: { Accept: 'application/json' },
		cache: 'no-store',
		signal,
	});
	if (!response.ok) {
		throw new Error(`HTTP status ${response.status}`);
	}
	return response;
}

/**
 * Reads a resource, with at most one request in flight. A request that times out is not aborted, because the instance
 * would keep working on it, and further requests would pile up behind it.
 */
async function get(port, path) {
	const target = url(port, path);
	const signal = AbortSignal.timeout(REQUEST_TIMEOUT);
	const timeout = new Promise((resolve, reject) => signal.onabort = () => reject(signal.reason));
	while (pendingRequests.has(target)) {
		await Promise.race([pendingRequests.get(target), timeout]);
	}
	const content = send('GET', port, path).then((response) => response.json());
	pendingRequests.set(target, content.catch(() => {}).then(() => pendingRequests.delete(target)));
	return Promise.race([content, timeout]);
}

/**
 * Sends an action to an instance that has just responded, because a paused one would perform it when it resumes.
 * Returns null if the action succeeded, and otherwise the reason and whether it may still be performed.
 */
async function perform(path) {
	const responder = await Promise.any(instances.map((instance) => get(instance.port, '/demo').then(() => instance)))
		.catch(() => null);
	if (!responder) {
		return { reason: 'No instance is responding.' };
	}
	try {
		await send('POST', responder.port, path, AbortSignal.timeout(REQUEST_TIMEOUT));
		return null;
	}
	catch (error) {
		return error.name === 'TimeoutError'
			? { reason: `${responder.name} has not responded, and may still perform the action.`, pending: true }
			: { reason: `The request to ${responder.name} failed. Try again in a few seconds.` };
	}
}

/** Polls a resource that every instance provides, and calls renderUnknown while none of them does. */
async function pollAnyInstance(path, render, renderUnknown) {
	let renderedAt = Date.now();
	for (;;) {
		try {
			render(await get(latestResponder().port, path));
			renderedAt = Date.now();
		}
		catch {
			if (!isAnyOnline() || Date.now() - renderedAt > REQUEST_TIMEOUT) {
				renderUnknown();
			}
		}
		await sleep(POLL_INTERVAL);
	}
}

function append(parent, tag, text = '', className = '') {
	const element = parent.appendChild(document.createElement(tag));
	element.textContent = text;
	element.className = className;
	return element;
}

function showMessage(text, selector = '#message') {
	messages.get(selector).shownAt = Date.now();
	// A screen reader would announce an unchanged text again.
	if (find(selector).textContent !== text) {
		find(selector).textContent = text;
	}
}

function resetMessage(selector) {
	showMessage(messages.get(selector).initial, selector);
}

/** A disabled button would lose the focus to the start of the page, so its container takes it. */
function setEnabled(button, enabled) {
	if (!enabled && document.activeElement === button) {
		button.parentElement.focus();
	}
	button.disabled = !enabled;
}

// Instances

function addInstance(port, index) {
	const name = `Instance ${index + 1}`;
	const header = append(find('thead tr'), 'th');
	append(header, 'strong', name);
	const status = append(header, 'span', '', 'status');
	append(header, 'br');
	header.tabIndex = -1;
	const buttons = Object.entries(FAULTS).map(([kind, { label }]) => {
		const button = append(header, 'button', label);
		button.ariaLabel = `${label} ${name}`;
		button.onclick = () => requestFault(instance, kind);
		header.append(' ');
		return button;
	});
	const instance = {
		id: `instance-${index + 1}`, name, port, header, status, buttons,
		electionEvents: addEventList('#election-events', ELECTION_EVENT_ROWS),
		lockEvents: addEventList('#lock-events', LOCK_EVENT_ROWS),
		state: 'unknown',
		since: Date.now(),
		// The instance that serves the page has just sent the settings.
		respondedAt: port === Number(location.port) ? Date.now() : 0,
		clickedAt: 0,
		// The kind and the start of a kill or pause that is under way.
		fault: null,
		// A pause is still under way for a moment after the instance has resumed.
		hasPaused: false,
	};
	instances.push(instance);
	renderInstance(instance);
	poll(instance);
}

async function requestFault(instance, kind) {
	const clickedAt = instance.clickedAt = Date.now();
	setFault(instance, { kind, since: clickedAt });
	// A killed instance never responds, and a paused one only when it resumes.
	const response = await fetch(url(instance.port, FAULTS[kind].path), { method: 'POST' }).catch(() => null);
	if (response) {
		instance.clickedAt = 0;
		setFault(instance, null);
	}
	if (response?.ok === false) {
		showMessage(`${instance.name} ${response.status === 409 ? 'was already about to pause or exit' : 'failed to perform the action'}.`);
	}
	// Windows can take longer than REQUEST_TIMEOUT to refuse a connection, which polling would report as a pause.
	if (!response && kind === 'KILL') {
		setState(instance, 'killed', clickedAt);
	}
}

/** Applies the faults that any page has requested. A click on this one may not have been recorded yet. */
function renderFaults({ faults }, requestedAt) {
	for (const instance of instances) {
		const fault = faults.find((each) => each.instance === instance.id);
		if (fault || requestedAt - instance.clickedAt > REQUEST_TIMEOUT) {
			setFault(instance, fault ? { kind: fault.kind, since: Date.now() - fault.ageMillis } : null);
		}
	}
}

function setFault(instance, fault) {
	const describe = ({ kind }) => `${instance.name} ${FAULTS[kind].message}`;
	if (fault && fault.kind !== instance.fault?.kind) {
		showMessage(describe(fault));
	}
	else if (!fault && instance.fault && find('#message').textContent === describe(instance.fault)) {
		resetMessage('#message');
	}
	instance.fault = fault;
	renderInstance(instance);
}

async function poll(instance) {
	for (;;) {
		const requestedAt = Date.now();
		try {
			const demo = await get(instance.port, '/demo');
			instance.respondedAt = Date.now();
			setState(instance, demo.leader ? 'leader' : 'follower', requestedAt);
			renderEvents(instance, demo.events);
			if (requestedAt > updatedAt) {
				updatedAt = requestedAt;
				renderFaults(demo, requestedAt);
				renderSummary(demo);
				renderInvoices(demo);
				renderBacklog(demo);
			}
		}
		catch (error) {
			// A paused process still accepts connections, but it does not respond. Neither does one that is restarting.
			setState(instance, error.name === 'TimeoutError' && instance.state !== 'killed' ? 'paused' : 'killed', requestedAt);
		}
		renderInstance(instance);
		if (instances.every((each) => !isOnline(each) && each.state !== 'unknown')) {
			showMessage(instances.some(isPausing)
				? 'No instance is responding. The invoices continue when a paused instance resumes.'
				: 'No instance is responding. Is the demo still running?');
			find('#backlog').textContent = 'Invoices waiting: ?';
		}
		await sleep(POLL_INTERVAL);
	}
}

function setState(instance, state, since) {
	if (state === instance.state) {
		return;
	}
	if (!isAnyOnline() && instance.state !== 'unknown') {
		resetMessage('#message');
		resetMessage('#switch-message');
	}
	else if (instance.state === 'killed' && state === 'follower') {
		showMessage(`${instance.name} has restarted and rejoined the election.`);
	}
	else if (instance.state === 'leader' && find('#message').textContent.endsWith('is now the leader.')) {
		resetMessage('#message');
	}
	if (state === 'leader') {
		if (leader && leader !== instance) {
			showMessage(isOnline(leader)
				? `${instance.name} is now the leader.`
				: `${instance.name} took over ${toSeconds(since - leader.since)} seconds after ${leader.name} was ${leader.state}.`);
		}
		leader = instance;
	}
	instance.state = state;
	instance.since = since;
}

function renderInstance(instance) {
	const elapsed = toSeconds(Date.now() - (instance.fault ?? instance).since);
	instance.hasPaused = isPausing(instance) && (instance.hasPaused || instance.state === 'paused');
	const [label, detail] = isPausing(instance) && isOnline(instance) && !instance.hasPaused ? ['Pausing…', ''] : {
		unknown: ['Connecting', '…'],
		leader: ['Leader', ': importing orders'],
		follower: ['Follower', ''],
		paused: [isPausing(instance) ? 'Paused' : 'Not responding', ` for ${elapsed} s`],
		killed: describeKilled(instance),
	}[instance.state];
	instance.header.className = instance.state;
	instance.status.textContent = label;
	append(instance.status, 'span', detail);
	instance.buttons.forEach((button) => setEnabled(button, isOnline(instance) && !instance.fault));
	for (const cell of document.querySelectorAll(`td:nth-of-type(${instances.indexOf(instance) + 1})`)) {
		cell.classList.toggle('offline', !isOnline(instance));
	}
}

/** Only a kill from a page has a known time, and only a running instance shows that the launcher is still there. */
function describeKilled({ fault }) {
	const untilRestart = fault?.kind === 'KILL' ? RESTART_DELAY_SECONDS - toSeconds(Date.now() - fault.since) : 0;
	if (untilRestart > 0) {
		return ['Killed', `, restarting in ${untilRestart} s`];
	}
	return isAnyOnline() ? ['Down', ', waiting for its restart'] : ['Not responding', ''];
}

// Lifecycle events

function addEventList(row, size) {
	const list = append(append(find(row), 'td'), 'ol');
	list.style.setProperty('--rows', size);
	return list;
}

function renderEvents(instance, events) {
	const latestFirst = (a, b) => b.timestamp - a.timestamp;
	const election = events.filter(({ kind }) => kind === 'LEADERSHIP');
	instance.electedAt = election.find(({ type }) => type === 'acquired')?.timestamp;
	renderEventList(instance.electionEvents, election.slice(0, ELECTION_EVENT_ROWS));

	// The invoice job publishes events every second, which would displace a loss before it can be read.
	const others = events.filter(({ kind }) => kind !== 'LEADERSHIP').sort(latestFirst);
	const pinned = others.filter(({ type }) => type === 'lost').slice(0, MAX_PINNED_EVENTS);
	// A job that runs elsewhere finds its lock held every time, so only the latest occurrence is shown.
	const isRepeated = (event) => wasHeld(event) && event !== others.find((other) => wasHeld(other) && other.key === event.key);
	const visible = new Set([...pinned, ...others.filter((event) => !isRepeated(event))]);
	renderEventList(instance.lockEvents, [...visible].slice(0, LOCK_EVENT_ROWS).sort(latestFirst));
}

/** Reuses the rows so that a tooltip stays open across polls. */
function renderEventList(list, events) {
	events.forEach((event, index) => {
		const { timestamp, type, key, detail } = event;
		let row = list.children[index];
		if (!row) {
			row = append(list, 'li');
			['b', 'span', 'em'].forEach((tag) => append(row, tag));
		}
		// Finding a lock held by another instance is routine, unlike other failures.
		row.className = wasHeld(event) ? 'held' : type;
		row.title = `${formatTime(timestamp)} ${detail}`;
		// The zero-width space lets a key wrap after its prefix instead of inside a word.
		[type, key.replace(':', ':\u200b'), explainEvent(event) ?? formatTime(timestamp)]
			.forEach((text, column) => row.children[column].textContent = text);
	});
	while (list.children.length > events.length) {
		list.lastChild.remove();
	}
}

/** Explains the events whose names could be mistaken for a problem. */
function explainEvent(event) {
	if (wasHeld(event)) {
		const name = instanceName(event.holder ?? '');
		return name ? `held by ${name}` : 'held elsewhere';
	}
	return event.type === 'listening' ? 'waiting its turn' : null;
}

// Invoices

function renderSummary({ store, dlockEnabled, duplicatesWithDlock, duplicatesWithoutDlock }) {
	find('#store b').textContent = store;
	renderDuplicates('#duplicates-with', duplicatesWithDlock);
	find('#duplicates-with b').classList.toggle('nonzero', duplicatesWithDlock > 0);
	renderDuplicates('#duplicates-without', duplicatesWithoutDlock);
	find('#duplicates-without').hidden = dlockEnabled && duplicatesWithoutDlock === 0;
	if (find('#switch').ariaChecked !== String(dlockEnabled)) {
		resetMessage('#switch-message');
	}
	find('#switch').hidden = false;
	find('#switch').setAttribute('aria-checked', dlockEnabled);
	find('#switch span').textContent = dlockEnabled ? 'dlock enabled' : 'dlock disabled';
	find('#code').className = dlockEnabled ? '' : 'off';
	find('#dashboard').href = url(instances.find(isOnline).port, '/actuator/dlock');
	find('#title').lastChild.textContent = dlockEnabled ? 'Each invoice is sent once.' : 'All of them send every invoice.';
}

function renderDuplicates(selector, count) {
	find(`${selector} b`).textContent = count;
	find(`${selector} .noun`).textContent = count === 1 ? 'duplicate' : 'duplicates';
}

function renderInvoices({ invoices, deliveries }) {
	announceRejections(deliveries);
	const body = find('#invoices');
	const ids = new Set(invoices.map(({ id }) => `invoice-${id}`));
	[...body.rows].filter(({ id }) => !ids.has(id)).forEach((row) => row.remove());
	for (const [index, invoice] of invoices.entries()) {
		let row = document.getElementById(`invoice-${invoice.id}`);
		if (!row) {
			row = document.createElement('tr');
			row.id = `invoice-${invoice.id}`;
			append(append(row, 'th', `#${invoice.id}`), 'span');
			instances.forEach((instance) => append(row, 'td', '', isOnline(instance) ? '' : 'offline'));
			body.insertBefore(row, body.rows[index] ?? null);
		}
		renderDeliveries(row, invoice, deliveries.filter((delivery) => delivery.invoice === invoice.id));
	}
}

function renderBacklog({ waiting }) {
	find('#backlog').textContent = `Invoices waiting: ${waiting}`;
	find('#backlog').classList.toggle('held-up', find('#invoices .waiting') !== null);
}

function renderDeliveries(row, invoice, deliveries) {
	const sent = deliveries.filter(({ rejected }) => !rejected);
	[row.className, row.cells[0].lastChild.textContent] = describeInvoice(invoice, sent);
	instances.forEach((instance, index) => {
		const cell = row.cells[index + 1];
		const own = deliveries.filter(({ sender }) => sender === instance.id);
		// A duplicate takes precedence, even if the same instance also sent the original.
		const delivery = own.find((attempt) => sent.indexOf(attempt) > 0) ?? own[0];
		const outcome = describeOutcome(delivery, sent[0]);
		if (cell.dataset.outcome !== outcome) {
			cell.dataset.outcome = outcome;
			cell.textContent = '';
			if (outcome === 'sent' && delivery.delayMillis >= DELAY_THRESHOLD) {
				append(cell, 'i', `sent after ${toSeconds(delivery.delayMillis)}\u00a0s`, 'sent delayed');
			}
			else if (outcome) {
				append(cell, 'i', outcome, outcome);
			}
		}
	});
}

/** Returns the class and the label of an invoice's row. */
function describeInvoice({ customer, ageMillis }, sent) {
	if (sent.filter(({ locked }) => locked).length > 1) {
		return ['duplicated', 'dlock on'];
	}
	if (sent.length > 1) {
		return ['unprotected', 'dlock off'];
	}
	return sent.length === 0 && ageMillis >= DELAY_THRESHOLD ? ['waiting', 'waiting'] : ['', customer];
}

function describeOutcome(delivery, original) {
	if (!delivery) {
		return '';
	}
	if (delivery.rejected) {
		return 'rejected';
	}
	return delivery === original ? 'sent' : 'duplicate';
}

function announceRejections(deliveries) {
	for (const { invoice, sender, rejected } of deliveries) {
		if (rejected && !rejectedInvoices.has(invoice)) {
			rejectedInvoices.add(invoice);
			// The first response, which finds the table empty, has the rejections from before the page was opened.
			if (find('#invoices tr')) {
				const { name } = instances.find(({ id }) => id === sender);
				showMessage(`${name} resumed after its lease had expired, so fencing rejected its commit of invoice #${invoice}.`);
			}
		}
	}
}

// Redis

function renderUnknownRedis() {
	for (const card of find('#servers').children) {
		card.className = 'unknown';
		card.lastChild.textContent = 'Unknown';
	}
	enableRedisActions(false);
}

function renderRedis({ servers, ready }) {
	servers.forEach(({ port, role }, index) => {
		let card = find('#servers').children[index];
		if (!card) {
			card = append(find('#servers'), 'p');
			card.title = `Port ${port}`;
			// Letters, because a server does not belong to the instance below it.
			append(card, 'strong', `Server ${'ABC'[index]}`);
			append(card, 'span', '', 'status');
		}
		card.className = role.toLowerCase();
		card.lastChild.textContent = ROLES[role];
	});
	if (!failover && !settled.master && !currentMaster()) {
		// The page was opened during a failover, so it does not know the earlier term.
		settled = { master: find('#servers :is(.down, .switching) strong')?.textContent, term: null };
	}
	if (!failover && settled.master && settled.master !== currentMaster()) {
		failover = { from: settled.master, term: settled.term, requestedAt: Date.now(), elsewhere: true };
		showRedisMessage(`${failover.from} is being replaced…`);
	}
	if (failover) {
		followFailover(ready);
	}
	else if (settled.term !== currentTerm()) {
		resetMessage('#redis-message');
	}
	if (!failover) {
		settled = { master: currentMaster(), term: currentTerm() };
	}
	enableRedisActions(ready && (!failover || failover.seconds !== undefined));
}

function followFailover(ready) {
	const master = currentMaster();
	const elapsed = toSeconds(Date.now() - failover.requestedAt);
	if (master && master !== failover.from) {
		failover.seconds ??= elapsed;
		const time = formatTime(failover.requestedAt + 1000 * failover.seconds) + (failover.elsewhere ? '' : `, after ${failover.seconds} s`);
		const progress = ready ? describeLeadership() : `Waiting for ${failover.from} to rejoin as a replica…`;
		showRedisMessage(`${master} became the master at ${time}. ${progress}`);
		if (ready && currentTerm()) {
			failover = null;
		}
	}
	else if (ready && elapsed > RESTART_DELAY_SECONDS) {
		showRedisMessage(`The sentinels kept ${master} as the master.`);
		failover = null;
	}
}

function describeLeadership() {
	const term = currentTerm();
	if (!term) {
		return 'No instance is the leader yet.';
	}
	if (failover.term === null) {
		return `${leader.name} is the leader.`;
	}
	return term === failover.term ? `${leader.name} remained the leader.` : `${leader.name} won a new election.`;
}

async function requestFailover(path, message) {
	failover = { from: currentMaster(), term: currentTerm(), requestedAt: Date.now() };
	enableRedisActions(false);
	showRedisMessage(`${failover.from} ${message}`);
	const failure = await perform(path);
	if (failure && failover && failover.seconds === undefined) {
		showRedisMessage(`The failover was not confirmed. ${failure.reason}`);
		failover = failure.pending ? failover : null;
	}
}

function enableRedisActions(enabled) {
	document.querySelectorAll('#redis button').forEach((button) => setEnabled(button, enabled));
}

function showRedisMessage(text) {
	showMessage(text, '#redis-message');
}

// Jobs

function renderJobs({ jobs }) {
	const { pause } = jobs.find(({ key }) => key === 'billing-invoices');
	showMessage(pause ? 'No invoices are sent because billing-invoices is paused. Resume the job in the dashboard.' : '', '#job-paused');
	renderReport(jobs.find(({ key }) => key === 'billing-report'));
}

function renderUnknownJobs() {
	showMessage('', '#job-paused');
	renderUnknownReport();
}

function renderUnknownReport() {
	find('#report').textContent = 'The status of the report job is unknown.';
}

/** Describes the latest report, which has several attempts if an instance was killed. */
function renderReport({ executions }) {
	if (!executions) {
		renderUnknownReport();
	}
	else if (executions.length === 0) {
		find('#report').textContent = 'The report job has not run yet.';
	}
	else {
		const { scheduledTime } = executions[0];
		const attempts = executions.filter((execution) => execution.scheduledTime === scheduledTime).reverse();
		find('#report').textContent = `Report job at ${formatTime(scheduledTime)}: ${attempts.map(describeAttempt).join(', ')}.`;
	}
}

function describeAttempt({ instanceId, status }, index) {
	const name = instanceName(instanceId) ?? instanceId;
	if (status === 'RUNNING' && !instances.some((instance) => instance.name === name && isOnline(instance))) {
		return `started on ${name} (not responding)`;
	}
	if (status === 'RUNNING') {
		return `${index === 0 ? 'running' : 'retrying'} on ${name}`;
	}
	if (status === 'LOST') {
		return `started on ${name} (outcome lost)`;
	}
	return `${OUTCOMES[status] ?? 'interrupted'} on ${name}`;
}

find('#switch').onclick = async () => {
	const enabled = find('#switch').getAttribute('aria-checked') !== 'true';
	resetMessage('#switch-message');
	find('#switch').setAttribute('aria-busy', true);
	const failure = await perform(`/demo/dlock?enabled=${enabled}`);
	if (failure && find('#switch').ariaChecked !== String(enabled)) {
		showMessage(failure.reason, '#switch-message');
	}
	find('#switch').removeAttribute('aria-busy');
};

find('#failover').onclick = () => requestFailover('/demo/redis/failover', 'is being replaced by a replica…');
find('#kill-master').onclick = () => requestFailover('/demo/redis/kill', 'was killed. The sentinels are electing a new master…');

async function loadSettings() {
	for (;;) {
		try {
			return await (await send('GET', location.port, '/demo')).json();
		}
		catch {
			showMessage('This instance is not responding. Retrying…');
			await sleep(POLL_INTERVAL);
		}
	}
}

setInterval(() => messages.forEach(({ shownAt }, selector) => Date.now() - shownAt > MESSAGE_LIFETIME && resetMessage(selector)), 1000);

loadSettings().then(({ ports, sentinel }) => {
	resetMessage('#message');
	find('#title').firstChild.textContent = ports.length === 1 ? 'One instance.' : 'Three instances.';
	ports.forEach(addInstance);
	pollAnyInstance('/actuator/dlock/jobs', renderJobs, renderUnknownJobs);
	if (sentinel) {
		find('#redis').hidden = false;
		pollAnyInstance('/demo/redis', renderRedis, renderUnknownRedis);
	}
});
