// Formats times, durations and names.

export const SECOND = 1000;
export const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
export const DAY = 24 * HOUR;

let clockSkew = 0;

/** Records the server's current time, because the browser's clock may differ. */
export function setServerTime(instant) {
	clockSkew = Date.parse(instant) - Date.now();
}

const serverNow = () => Date.now() + clockSkew;

export const count = (amount, noun) => `${amount} ${noun}${amount === 1 ? '' : 's'}`;

/** Converts an ISO-8601 duration such as PT1M30.5S to milliseconds. */
export function parseDuration(duration = '') {
	const [, hours = 0, minutes = 0, seconds = 0] = duration.match(/^PT(?:(\d+)H)?(?:(\d+)M)?(?:([\d.]+)S)?$/) ?? [];
	return hours * HOUR + minutes * MINUTE + seconds * SECOND;
}

export function formatDuration(millis) {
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

export function formatPreciseDuration(millis) {
	if (millis < SECOND) {
		return `${Math.round(millis)}\u00a0ms`;
	}
	return millis < MINUTE ? `${(millis / SECOND).toFixed(1)}\u00a0s` : formatDuration(millis);
}

/** Formats the time between two instants. */
export const formatElapsed = (from, to) => formatDuration(Date.parse(to) - Date.parse(from));

export function formatTime(instant, withSeconds = false) {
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
export const instanceName = (instanceId) => instanceId.replace(/-[0-9a-z]+$/, '');
export const hostName = (instanceId) => instanceName(instanceId).replace(/^.*@|:1$/g, '');
