// Creates elements, and updates the page without disturbing the user's pointer or focus.
// Lock keys and exception messages are untrusted, so data only ever enters the document as text.

import { instanceName } from './dashboard-format.js';

// The instance ID of a lock that is held through permits or read locks.
const SHARED = 'shared';

export const byId = (id) => document.getElementById(id);

export function element(tag, text = '', className = '') {
	const node = document.createElement(tag);
	node.textContent = text;
	node.className = className;
	return node;
}

export const muted = (text) => element('span', text, 'muted');

/** Renders a key or name that wraps after a separator, but not inside a word. */
export function keyLabel(key) {
	const label = element('span', '', 'key');
	for (const part of key.split(/(?<=[.:/_-])/)) {
		label.append(part, element('wbr'));
	}
	return label;
}

export function instanceLabel(instanceId, localInstance) {
	if (instanceId === SHARED) {
		return element('span', 'shared');
	}
	if (instanceId === localInstance.instanceId) {
		return element('span', 'this instance', 'local');
	}
	const label = element('span', instanceName(instanceId), 'id');
	label.title = instanceId;
	return label;
}

export function actionButton(label, target, onclick) {
	const button = element('button', label);
	button.setAttribute('aria-label', `${label} ${target}`);
	button.onclick = onclick;
	return button;
}

/** Returns the text to search for, in which the label of this instance stands for its ID. */
export const searchText = () => byId('search').value.replace(/^ *this instance *$/i, (label) => document.body.dataset.instanceId ?? label);
export const matchesSearch = (...texts) => texts.some((text) => text?.toLowerCase().includes(searchText().trim().toLowerCase()));

// An open dialog has the focus, and returns it to this element.
let lastFocused = null;
document.querySelector('main').addEventListener('focusin', ({ target }) => lastFocused = target);

export const restoreFocus = () => lastFocused?.focus({ preventScroll: true });
export const hasFocus = (node) => node.contains(byId('confirmation').open ? lastFocused : document.activeElement);

/** Shows or hides an element. One that has the focus stays visible, because hiding it would drop the focus. */
export function setVisible(node, visible) {
	node.hidden = !visible && !hasFocus(node);
}

/** Sets a text only if it has changed, which preserves a selection and keeps screen readers from repeating it. */
export function setText(node, text) {
	if (node.textContent !== text) {
		node.textContent = text;
	}
}

/**
 * Makes the children of a node equal to the given ones, but reuses the existing nodes, which are matched by their
 * data-key attribute or else by position. A browser drops the focus and a click in progress if their node is replaced
 * or moved, so the child that has the focus is never moved, and is marked as obsolete instead of being removed.
 */
export function updateChildren(parent, children) {
	const identify = (node, index) => `${node.nodeName} ${node.dataset?.key === undefined ? index : `key ${node.dataset.key}`}`;
	const existing = [...parent.childNodes];
	const unused = new Map(existing.map((node, index) => [identify(node, index), node]));
	const nodes = children.map((child, index) => {
		const node = unused.get(identify(child, index));
		unused.delete(identify(child, index));
		return node ? updateNode(node, child) : child;
	});
	const reused = new Set(nodes);
	for (const node of existing.filter((each) => !reused.has(each))) {
		if (hasFocus(node)) {
			node.classList.add('obsolete');
			nodes.push(node);
		}
		else {
			node.remove();
		}
	}
	let next = parent.firstChild;
	for (const node of nodes) {
		if (node === next || hasFocus(node)) {
			next = node.nextSibling; // This loop moves the nodes that it has passed when it is their turn.
		}
		else {
			parent.insertBefore(node, next);
		}
	}
}

function updateNode(node, model) {
	if (node.nodeType === Node.TEXT_NODE) {
		setText(node, model.textContent);
		return node;
	}
	for (const name of new Set([...node.getAttributeNames(), ...model.getAttributeNames()])) {
		const value = model.getAttribute(name);
		if (value === null) {
			node.removeAttribute(name);
		}
		else if (name === 'style') {
			node.style.cssText = value; // The Content-Security-Policy forbids setting the attribute.
		}
		else if (value !== node.getAttribute(name)) {
			node.setAttribute(name, value);
		}
	}
	node.onclick = model.onclick;
	node.onkeydown = model.onkeydown;
	updateChildren(node, [...model.childNodes]);
	return node;
}

/**
 * Runs an update without moving the button under the pointer, which could otherwise be replaced by the button of another
 * lock. If the content above it grows or shrinks, the page is shifted by that amount until the pointer leaves.
 */
export function keepHoveredButtonInPlace(update) {
	const button = document.querySelector('td button:hover');
	const top = button?.getBoundingClientRect().top;
	update();
	const { style } = document.body;
	style.top = button?.isConnected ? `${parseFloat(style.top || 0) + top - button.getBoundingClientRect().top}px` : '';
}

/**
 * Updates a table. While the pointer is on a button, the rows down to that button keep their order, so that the click
 * hits what the user has aimed at. Their values are still updated.
 * @param rows the key, the class and the contents of the cells of each row
 */
export function renderTable(id, rows) {
	const table = byId(id);
	const body = table.tBodies[0];
	const rowsByKey = new Map(rows.map((row) => [row.key, createRow(table, row)]));
	const aimedAt = body.querySelector('button:hover')?.closest('tr');
	const pinned = [...body.rows].slice(0, aimedAt ? aimedAt.sectionRowIndex + 1 : 0).map((row) => {
		const update = rowsByKey.get(row.dataset.key) ?? createPlaceholder(row);
		rowsByKey.delete(row.dataset.key);
		return update;
	});
	const others = [...rowsByKey.values()];
	const focused = [...body.rows].slice(pinned.length).find(hasFocus);
	if (focused && !rowsByKey.has(focused.dataset.key)) {
		others.splice(focused.sectionRowIndex - pinned.length, 0, createPlaceholder(focused));
	}
	updateChildren(body, [...pinned, ...others]);
	setVisible(table, body.rows.length > 0);
}

function createRow(table, { key, cells, className = '' }) {
	const row = element('tr', '', className);
	row.dataset.key = key;
	row.setAttribute('role', 'row');
	cells.forEach((content, column) => {
		const header = table.tHead.rows[0].cells[column];
		const cell = row.appendChild(element('td'));
		cell.setAttribute('role', 'cell');
		// On narrow screens, the stylesheet shows this label instead of the table header.
		if (column > 0 && !header.firstElementChild) {
			cell.dataset.label = header.textContent;
		}
		cell.append(...content);
	});
	return row;
}

/** Stands in for a row that has left the list, with its name and buttons but none of its values. */
function createPlaceholder(row) {
	const placeholder = row.cloneNode(true);
	placeholder.className = 'obsolete';
	[...placeholder.cells].slice(1, -1).forEach((cell) => cell.replaceChildren());
	placeholder.cells[1].append(muted('no longer listed'));
	const buttons = row.querySelectorAll('button');
	placeholder.querySelectorAll('button').forEach((button, index) => button.onclick = buttons[index].onclick);
	return placeholder;
}
