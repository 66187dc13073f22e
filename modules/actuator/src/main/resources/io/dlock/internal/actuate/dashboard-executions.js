// Describes the executions of jobs and workers.

import { element } from './dashboard-dom.js';
import { MINUTE, count, formatPreciseDuration, formatTime, hostName, parseDuration } from './dashboard-format.js';

export const STATUSES = {
	RUNNING: { symbol: '▸', label: 'running' },
	SUCCEEDED: { symbol: '✓', label: 'succeeded' },
	FAILED: { symbol: '✕', label: 'failed', unsuccessful: true, retryable: true },
	UNKNOWN: { symbol: '?', label: 'outcome not reported yet' },
	LOST: { symbol: '?', label: 'outcome lost' },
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
export function annotateExecutions({ executions = [], retryPending }) {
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
export function describeExecution({ status, startedAt, duration, instanceId, attempt, withSeconds, retry, retryPending }) {
	const end = duration ? ` at ${formatTime(Date.parse(startedAt) + parseDuration(duration), withSeconds)}` : '';
	const parts = [`${STATUSES[status].label}${end} on ${hostName(instanceId)}`];
	if (status === 'RUNNING') {
		parts.push(`started at ${formatTime(startedAt, withSeconds)}`);
	}
	if (status === 'CANCELLING' || status === 'LOST') {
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

export function executionSummary(execution) {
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
	icon.dataset.key = `${execution.startedAt} ${execution.attempt} ${execution.instanceId}`;
	icon.tabIndex = -1;
	icon.setAttribute('role', 'img');
	icon.setAttribute('aria-label', lines.join('\n'));
	return icon;
}

/** Renders the history as a single tab stop, within which the arrow keys move the focus. */
export function executionHistory(executions) {
	const history = element('span', '', 'history');
	history.dataset.key = 'history';
	history.append(...executions.map(executionIcon));
	history.firstChild.tabIndex = 0;
	history.onkeydown = ({ key, target }) => {
		const next = { ArrowRight: target.nextElementSibling, ArrowLeft: target.previousElementSibling }[key];
		next?.focus();
	};
	return history;
}
