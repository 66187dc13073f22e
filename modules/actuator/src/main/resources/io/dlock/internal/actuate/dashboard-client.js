// Sends requests to the endpoint.

import { SECOND, formatTime } from './dashboard-format.js';

const REQUEST_TIMEOUT = 10 * SECOND;

const meta = (name) => document.querySelector(`meta[name=${name}]`);

/** Whether the endpoint's access level permits actions. */
export const writable = meta('writable').content === 'true';

export const NOT_RESPONDING = 'The instance is not responding.';

/** Sends a request to the endpoint. Keys and names are sent as parameters because a path cannot carry every character. */
export async function request(method, resource, parameters = {}, body = undefined) {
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
	}).catch(() => {
		throw new Error(NOT_RESPONDING);
	});
	const content = await response.json().catch(() => null);
	if (!response.ok || !content) {
		// Without a response, or if the store timed out, an action may have taken effect.
		const rejected = !response.ok && response.status < 500;
		throw Object.assign(new Error(describeError(response, content)), { rejected });
	}
	return content;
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
		return `The response was unexpected (HTTP status ${response.status}).`;
	}
	return content.message.replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, (time) => formatTime(time, true));
}
