'use strict';

// The demo page. It polls every instance and renders one table column for each.

const POLL_INTERVAL = 400;
const REQUEST_TIMEOUT = 2000;
const RESTART_DELAY_SECONDS = 10;
const ELECTION_EVENT_ROWS = 3;
const LOCK_EVENT_ROWS = 4;
const MAX_PINNED_EVENTS = 2;
// The job runs every second, so an invoice that waits this long has been held up.
const DELAY_THRESHOLD = 1500;

const ROLES = { MASTER: 'Master', REPLICA: 'Replica', CONNECTING: 'Connecting', SWITCHING: 'Switching', DOWN: 'Down' };

const OUTCOMES = { SUCCEEDED: 'completed', CANCELLING: 'being cancelled', CANCELLED: 'cancelled' };

const ACTIONS = [
	{ label: 'Kill', path: '/demo/kill', message: `was killed and restarts in ${RESTART_DELAY_SECONDS} seconds.` },
	{ label: 'Pause', path: '/demo/pause', message: 'is charging an invoice, and simulates a 15-second GC pause just before the commit.' },
];

const find = (selector) => document.querySelector(selector);
const url = (port, path) => `${location.protocol}//${location.hostname}:${port}${path}`;
const sleep = (millis) => new Promise((resolve) => setTimeout(resolve, millis));
const toSeconds = (millis) => Math.max(0, Math.round(millis / 1000));
const formatTime = (time) => new Date(time).toLocaleTimeString([], { hourCycle: 'h23' });

const defaultMessage = find('#message').textContent;
const instances = [];
const rejectedInvoices = new Set();
const pendingRequests = new Map();
let leader;
// When the data that all instances share was last requested successfully.
let updatedAt = 0;
// The failover that this page has requested, until all servers have their new roles and an instance is the leader.
let failover;

const wasHeld = ({ detail }) => detail.endsWith('HELD');
const isOnline = (instance) => instance.state === 'leader' || instance.state === 'follower';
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
 * Returns why the action failed, or null if it succeeded.
 */
async function perform(path) {
	const responder = await Promise.any(instances.map((instance) => get(instance.port, '/demo').then(() => instance)))
		.catch(() => null);
	if (!responder) {
		return 'No instance is responding.';
	}
	try {
		await send('POST', responder.port, path, AbortSignal.timeout(REQUEST_TIMEOUT));
		return null;
	}
	catch (error) {
		return error.name === 'TimeoutError'
			? `${responder.name} has not responded, and may still perform the action.`
			: `The request to ${responder.name} failed. Try again in a few seconds.`;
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
	// A screen reader would announce an unchanged text again.
	if (find(selector).textContent !== text) {
		find(selector).textContent = text;
	}
}

// Instances

function addInstance(port, index) {
	const name = `Instance ${index + 1}`;
	const header = append(find('thead tr'), 'th');
	append(header, 'strong', name);
	const status = append(header, 'span', '', 'status');
	append(header, 'br');
	const buttons = ACTIONS.map(({ label, path, message }) => {
		const button = append(header, 'button', label);
		button.onclick = async () => {
			const clickedAt = Date.now();
			showMessage(`${name} ${message}`);
			if (label === 'Kill') {
				instance.killedAt = clickedAt;
			}
			instance.pausing = label === 'Pause';
			renderInstance(instance);
			// A killed instance never responds, and a paused one only when it resumes.
			await fetch(url(port, path), { method: 'POST' }).catch(() => {});
			instance.pausing &&= instance.state === 'paused';
			// Windows can take longer than REQUEST_TIMEOUT to refuse a connection, which polling would report as a pause.
			if (label === 'Kill') {
				setState(instance, 'killed', clickedAt);
			}
		};
		header.append(' ');
		return button;
	});
	const instance = {
		id: `instance-${index + 1}`, name, port, header, status, buttons,
		electionEvents: addEventList('#election-events', ELECTION_EVENT_ROWS),
		lockEvents: addEventList('#lock-events', LOCK_EVENT_ROWS),
		state: 'unknown',
		since: Date.now(),
		respondedAt: 0,
		killedAt: 0,
		pausing: false,
	};
	instances.push(instance);
	renderInstance(instance);
	poll(instance);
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
			showMessage(instances.some(({ pausing }) => pausing)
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
	if (!isAnyOnline()) {
		showMessage(defaultMessage);
		find('#switch-message').textContent = '';
	}
	else if (instance.state === 'killed' && state === 'follower') {
		showMessage(`${instance.name} has restarted and rejoined the election.`);
	}
	if (state === 'leader') {
		if (leader && leader !== instance) {
			showMessage(isOnline(leader)
				? `${instance.name} is now the leader.`
				: `${instance.name} took over ${toSeconds(since - leader.since)} seconds after ${leader.name} was ${leader.state}.`);
		}
		leader = instance;
	}
	// A resumed instance may respond to a poll before it responds to the request that paused it.
	if (instance.state === 'paused') {
		instance.pausing = false;
	}
	instance.state = state;
	instance.since = since;
}

function renderInstance(instance) {
	const elapsed = toSeconds(Date.now() - instance.since);
	const [label, detail] = instance.pausing && isOnline(instance) ? ['Pausing…', ''] : {
		unknown: ['Connecting', '…'],
		leader: ['Leader', ': importing orders'],
		follower: ['Follower', ''],
		paused: [instance.pausing ? 'Paused' : 'Not responding', ` for ${elapsed} s`],
		killed: describeKilled(instance),
	}[instance.state];
	instance.header.className = instance.state;
	instance.status.textContent = label;
	append(instance.status, 'span', detail);
	instance.buttons.forEach((button) => button.disabled = !isOnline(instance) || instance.pausing);
	for (const cell of document.querySelectorAll(`td:nth-of-type(${instances.indexOf(instance) + 1})`)) {
		cell.classList.toggle('offline', !isOnline(instance));
	}
}

/** Only a kill from this page has a known time, and only a running instance shows that the launcher is still there. */
function describeKilled({ killedAt }) {
	const untilRestart = RESTART_DELAY_SECONDS - toSeconds(Date.now() - killedAt);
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
	if (failover) {
		followFailover(ready);
	}
	enableRedisActions(ready && (!failover || failover.seconds !== undefined));
}

function followFailover(ready) {
	const master = currentMaster();
	const elapsed = toSeconds(Date.now() - failover.requestedAt);
	if (master && master !== failover.from) {
		failover.seconds ??= elapsed;
		const progress = ready ? describeLeadership() : `Waiting for ${failover.from} to rejoin as a replica…`;
		showRedisMessage(`${master} became the master after ${failover.seconds} s. ${progress}`);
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
	return term === failover.term ? `${leader.name} remained the leader.` : `${leader.name} won a new election.`;
}

async function requestFailover(path, message) {
	failover = { from: currentMaster(), term: currentTerm(), requestedAt: Date.now() };
	enableRedisActions(false);
	showRedisMessage(`${failover.from} ${message}`);
	const failure = await perform(path);
	if (failure) {
		showRedisMessage(`The failover was not confirmed. ${failure}`);
		failover = null;
	}
}

function enableRedisActions(enabled) {
	document.querySelectorAll('#redis button').forEach((button) => button.disabled = !enabled);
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
	find('#switch-message').textContent = '';
	find('#switch').setAttribute('aria-busy', true);
	find('#switch-message').textContent = await perform(`/demo/dlock?enabled=${enabled}`) ?? '';
	find('#switch').removeAttribute('aria-busy');
};

find('#failover').onclick = () => requestFailover('/demo/redis/failover', 'is being replaced by a replica…');
find('#kill-master').onclick = () => requestFailover('/demo/redis/kill', 'was killed. The sentinels are electing a new master…');

fetch('/demo').then((response) => response.json()).then(({ ports, sentinel }) => {
	find('#title').firstChild.textContent = ports.length === 1 ? 'One instance.' : 'Three instances.';
	ports.forEach(addInstance);
	pollAnyInstance('/actuator/dlock/jobs', renderJobs, renderUnknownJobs);
	if (sentinel) {
		find('#redis').hidden = false;
		pollAnyInstance('/demo/redis', renderRedis, renderUnknownRedis);
	}
});
