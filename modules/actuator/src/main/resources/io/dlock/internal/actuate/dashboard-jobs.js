// Renders the jobs and workers of a snapshot.

import { confirmAction } from './dashboard-actions.js';
import { request, writable } from './dashboard-client.js';
import {
	actionButton, byId, element, instanceLabel, keyLabel, matchesSearch, muted, renderTable, searchText, setText, setVisible,
	updateChildren,
} from './dashboard-dom.js';
import { STATUSES, annotateExecutions, describeExecution, executionHistory, executionSummary } from './dashboard-executions.js';
import { MINUTE, count, formatPreciseDuration, formatTime, parseDuration } from './dashboard-format.js';

const JOB_ACTIONS = {
	run: {
		label: 'Run',
		explanation: 'The job starts immediately on this instance, unless its lock is held.',
	},
	cancel: {
		label: 'Cancel',
		explanation: 'A running execution is interrupted, and pending retries are dropped. The lock is released when the '
			+ 'execution ends or its lease expires. Code that ignores interrupts keeps running without the lock.',
	},
	pause: {
		label: 'Pause',
		explanation: 'No instance starts scheduled executions or retries until the job is resumed. A running execution continues.',
	},
	resume: {
		label: 'Resume',
		explanation: 'The job runs at its next scheduled time. Executions that were missed during the pause are skipped.',
	},
};

function actionButtons({ name, key, scheduling, running, retryPending, pause, executions }) {
	if (!writable || !key || scheduling === 'NONE') {
		return [];
	}
	const cancellable = !executions || running || retryPending || executions[0]?.status === 'UNKNOWN';
	const cancel = jobButton(name, 'cancel', cancellable ? '' : 'No execution was running at the last update.');
	const toggle = jobButton(name, pause ? 'resume' : 'pause');
	if (scheduling !== 'SCHEDULED') {
		return pause ? [cancel, toggle] : [cancel];
	}
	return [jobButton(name, 'run', running ? 'An execution was running at the last update.' : ''), cancel, toggle];
}

/**
 * A frequent job starts and ends while the user aims at a button, so a button that does not apply is only dimmed.
 * @param obstacle why the action would currently fail, if it would
 */
function jobButton(name, action, obstacle = '') {
	const { label, explanation } = JOB_ACTIONS[action];
	const button = actionButton(label, name, () => confirmAction({
		action: `${action} job '${name}'`,
		explanation: `${obstacle} ${explanation}`.trim(),
		confirmLabel: `${label} job`,
		perform: () => request('POST', '/jobs', { name }, { action }),
	}));
	button.className = obstacle ? 'dimmed' : '';
	return button;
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
	return { key: name, cells: [title, lastExecutionCell(job, executions), [history], next, actionButtons(job)] };
}

/** Orders jobs with a problem first, and jobs without a schedule last. */
function compareJobs(a, b) {
	return Boolean(b.problem) - Boolean(a.problem)
		|| (a.scheduling === 'NONE') - (b.scheduling === 'NONE')
		|| a.name.localeCompare(b.name);
}

function renderJobSummary(jobs, snapshot) {
	const failingJobs = jobs.filter(({ problem }) => problem).length;
	const failingWorkers = searchText() ? 0 : snapshot.workers.filter((worker) => isWorkerFailing(worker, snapshot)).length;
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
	setText(byId('jobs-summary'), historyKnown && (jobs.length > 0 || !searchText()) ? parts.join(', ') : '');
	byId('jobs-summary').className = healthy ? 'muted' : 'error';
}

export function renderJobs(snapshot) {
	const jobs = snapshot.jobs
		.filter(({ name, key, running, executions }) => matchesSearch(name, key, running ? executions[0].instanceId : null))
		.sort(compareJobs);
	const tasks = snapshot.unprotectedTasks.filter((task) => matchesSearch(task));
	renderJobSummary(jobs, snapshot);
	renderTable('jobs', jobs.map(jobRow));
	const details = byId('unprotected-tasks');
	setVisible(details, tasks.length > 0);
	setText(details.querySelector('summary'), `${count(tasks.length, 'scheduled method')} without @SingletonJob, running on every instance`);
	updateChildren(details.querySelector('ul'), tasks.map((task) => element('li', task, 'id')));
	setVisible(byId('no-jobs'), byId('jobs').hidden && snapshot.jobs.length > 0);
	setVisible(byId('jobs-section'), snapshot.jobs.length > 0 || !details.hidden);
}

/** A failed worker is restarted within a minute, so one that keeps failing always has a recent failure. */
function isWorkerFailing({ instanceId, lastFailure }, { locks, time }) {
	if (!instanceId && !locks.error) {
		return true;
	}
	if (!lastFailure) {
		return false;
	}
	const failedAt = Date.parse(lastFailure.startedAt) + parseDuration(lastFailure.duration);
	return Date.parse(time) - failedAt < 2 * MINUTE;
}

function workerLocation({ instanceId }, { instance, locks }) {
	if (instanceId) {
		return instanceLabel(instanceId, instance);
	}
	return locks.error ? muted('unknown') : element('span', 'no instance', 'error');
}

function workerRow(worker, snapshot) {
	const { name, runningSince, lastFailure } = worker;
	const since = runningSince ? [element('span', formatTime(runningSince))] : [];
	const failure = [];
	if (lastFailure) {
		failure.push(element('span', describeExecution(lastFailure), isWorkerFailing(worker, snapshot) ? 'error' : ''));
		failure.push(element('small', lastFailure.detail));
	}
	return { key: name, cells: [[keyLabel(name)], [workerLocation(worker, snapshot)], since, failure] };
}

export function renderWorkers(snapshot) {
	const workers = snapshot.workers.filter(({ name, key, instanceId }) => matchesSearch(name, key, instanceId));
	byId('workers-section').hidden = workers.length === 0;
	renderTable('workers', workers.map((worker) => workerRow(worker, snapshot)));
}
