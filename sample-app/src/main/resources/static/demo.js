'use strict';

// The demo page. It polls every instance and renders one table column for each.

const POLL_INTERVAL = 400;
const REQUEST_TIMEOUT = 2000;
const RESTART_DELAY_SECONDS = 10;
const ELECTION_EVENT_ROWS = 3;
const LOCK_EVENT_ROWS = 4;
const MAX_PINNED_EVENTS = 2;

const ACTIONS = [
	{ label: 'Kill', path: '/demo/kill', message: `was killed and restarts in ${RESTART_DELAY_SECONDS} seconds.` },
	{ label: 'Pause', path: '/demo/pause', message: 'simulates a 15-second GC pause just before it commits an invoice.' },
];

const find = (selector) => document.querySelector(selector);
const url = (port, path) => `${location.protocol}//${location.hostname}:${port}${path}`;
// A killed instance never responds, so failures are expected.
const post = (port, path) => fetch(url(port, path), { method: 'POST' }).catch(() => {});
const sleep = (millis) => new Promise((resolve) => setTimeout(resolve, millis));
const toSeconds = (millis) => Math.max(0, Math.round(millis / 1000));
const formatTime = (time) => new Date(time).toLocaleTimeString([], { hourCycle: 'h23' });

const defaultMessage = find('#message').textContent;
const instances = [];
const rejectedInvoices = new Set();
let leader;

const wasHeld = ({ detail }) => detail.endsWith('HELD');
const isOnline = (instance) => instance.state === 'leader' || instance.state === 'follower';
const firstOnline = () => instances.find(isOnline);
const instanceName = (instanceId) => instances.find(({ id }) => instanceId.startsWith(`${id}-`))?.name;

async function get(port, path) {
	const response = await fetch(url(port, path), {
		headers: { Accept: 'application/json' },
		signal: AbortSignal.timeout(REQUEST_TIMEOUT),
	});
	if (!response.ok) {
		throw new Error(`HTTP status ${response.status}`);
	}
	return response.json();
}

function append(parent, tag, text = '', className = '') {
	const element = parent.appendChild(document.createElement(tag));
	element.textContent = text;
	element.className = className;
	return element;
}

function showMessage(text) {
	find('#message').textContent = text;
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
		button.onclick = () => {
			post(port, path);
			showMessage(`${name} ${message}`);
		};
		header.append(' ');
		return button;
	});
	const instance = {
		id: `instance-${index + 1}`, name, port, header, status, buttons,
		electionEvents: addEventList('#election-events', ELECTION_EVENT_ROWS),
		lockEvents: addEventList('#lock-events', LOCK_EVENT_ROWS),
		state: 'follower',
		since: Date.now(),
	};
	instances.push(instance);
	poll(instance);
}

async function poll(instance) {
	for (;;) {
		const requestedAt = Date.now();
		try {
			const demo = await get(instance.port, '/demo');
			setState(instance, demo.leader ? 'leader' : 'follower', requestedAt);
			renderEvents(instance, demo.events);
			if (instance === firstOnline()) {
				renderSummary(demo);
				renderInvoices(demo);
			}
		}
		catch (error) {
			// A paused process still accepts connections, but it does not respond. Neither does one that is restarting.
			setState(instance, error.name === 'TimeoutError' && instance.state !== 'killed' ? 'paused' : 'killed', requestedAt);
		}
		renderInstance(instance);
		await sleep(POLL_INTERVAL);
	}
}

function setState(instance, state, since) {
	if (state === instance.state) {
		return;
	}
	if (!firstOnline()) {
		showMessage(defaultMessage);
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
	instance.state = state;
	instance.since = since;
}

function renderInstance(instance) {
	const elapsed = toSeconds(Date.now() - instance.since);
	const untilRestart = RESTART_DELAY_SECONDS - elapsed;
	const [label, detail] = {
		leader: ['Leader', ': importing orders'],
		follower: ['Follower', ''],
		paused: ['Paused', ` for ${elapsed} s`],
		killed: untilRestart > 0 ? ['Killed', `, restarting in ${untilRestart} s`] : ['Starting', '…'],
	}[instance.state];
	instance.header.className = instance.state;
	instance.status.textContent = label;
	append(instance.status, 'span', detail);
	instance.buttons.forEach((button) => button.disabled = !isOnline(instance));
	for (const list of [instance.electionEvents, instance.lockEvents]) {
		list.parentElement.classList.toggle('offline', !isOnline(instance));
	}
	if (!firstOnline()) {
		showMessage('No instance is responding. Is the demo still running?');
	}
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
		[type, key, explainEvent(event) ?? formatTime(timestamp)].forEach((text, column) => row.children[column].textContent = text);
	});
	while (list.children.length > events.length) {
		list.lastChild.remove();
	}
}

/** Explains the events whose names could be mistaken for a problem. */
function explainEvent(event) {
	if (wasHeld(event)) {
		const name = instanceName(event.holder ?? '');
		return name ? `locked by ${name}` : 'locked elsewhere';
	}
	return event.type === 'listening' ? 'waiting its turn' : null;
}

// Invoices

function renderSummary({ store, dlockEnabled, duplicatesWithDlock, duplicatesWithoutDlock }) {
	find('#store b').textContent = store;
	find('#duplicates-with b').textContent = duplicatesWithDlock;
	find('#duplicates-without b').textContent = duplicatesWithoutDlock;
	find('#duplicates-without').hidden = dlockEnabled && duplicatesWithoutDlock === 0;
	find('#switch').setAttribute('aria-checked', dlockEnabled);
	find('#switch span').textContent = dlockEnabled ? 'dlock enabled' : 'dlock disabled';
	find('#code').className = dlockEnabled ? '' : 'off';
	find('#dashboard').href = url(firstOnline().port, '/actuator/dlock');
	find('#title').lastChild.textContent = dlockEnabled ? 'Each invoice is sent once.' : 'All of them send every invoice.';
}

function renderInvoices({ invoices, deliveries }) {
	announceRejections(deliveries);
	const body = find('#invoices');
	for (const invoice of [...invoices].reverse()) {
		let row = document.getElementById(`invoice-${invoice.id}`);
		if (!row) {
			row = document.createElement('tr');
			row.id = `invoice-${invoice.id}`;
			append(append(row, 'th', `#${invoice.id}`), 'span', invoice.customer);
			instances.forEach(() => append(row, 'td'));
			body.prepend(row);
		}
		renderDeliveries(row, deliveries.filter((delivery) => delivery.invoice === invoice.id));
	}
	for (const row of [...body.rows].slice(invoices.length)) {
		row.remove();
	}
}

function renderDeliveries(row, deliveries) {
	const [original, ...duplicates] = deliveries.filter(({ rejected }) => !rejected);
	if (duplicates.length > 0) {
		row.className = 'unprotected';
		row.cells[0].lastChild.textContent = 'dlock off';
	}
	instances.forEach((instance, index) => {
		const cell = row.cells[index + 1];
		const outcome = describeOutcome(deliveries.find(({ sender }) => sender === instance.id), original);
		if (cell.dataset.outcome !== outcome) {
			cell.dataset.outcome = outcome;
			cell.textContent = '';
			if (outcome) {
				append(cell, 'i', outcome, outcome);
			}
		}
		cell.classList.toggle('offline', !isOnline(instance));
	});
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
			// Invoices that were rejected before the page was opened have no row.
			if (document.getElementById(`invoice-${invoice}`)) {
				const { name } = instances.find(({ id }) => id === sender);
				showMessage(`${name} resumed after its lease had expired, so fencing rejected its commit of invoice #${invoice}.`);
			}
		}
	}
}

// Report job

async function pollReport() {
	for (;;) {
		try {
			renderReport(await get(firstOnline().port, '/actuator/dlock/jobs'));
		}
		catch {
			// The instance or the store is unavailable, so the last known state stays visible.
		}
		await sleep(POLL_INTERVAL);
	}
}

/** Describes the latest report, which has several attempts if an instance was killed. */
function renderReport({ jobs }) {
	const executions = jobs.find(({ key }) => key === 'report').executions ?? [];
	if (executions.length > 0) {
		const { scheduledTime } = executions[0];
		const attempts = executions.filter((execution) => execution.scheduledTime === scheduledTime).reverse();
		find('#report').textContent = `Report job at ${formatTime(scheduledTime)}: ${attempts.map(describeAttempt).join(', ')}.`;
	}
}

function describeAttempt({ instanceId, status }, index) {
	const name = instanceName(instanceId) ?? instanceId;
	if (status === 'RUNNING') {
		return `${index === 0 ? 'running' : 'retrying'} on ${name}`;
	}
	return `${status === 'SUCCEEDED' ? 'completed' : 'interrupted'} on ${name}`;
}

find('#switch').onclick = () => {
	const enabled = find('#switch').getAttribute('aria-checked') !== 'true';
	post(firstOnline().port, `/demo/dlock?enabled=${enabled}`);
};

fetch('/demo').then((response) => response.json()).then(({ ports }) => {
	find('#title').firstChild.textContent = ports.length === 1 ? 'One instance.' : 'Three instances.';
	ports.forEach(addInstance);
	pollReport();
});
