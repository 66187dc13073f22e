// Confirms and performs the user's actions.

import { byId, element, restoreFocus } from './dashboard-dom.js';

/**
 * Performs an action once the user has confirmed it. A failure stays visible until the user dismisses it or confirms
 * another action.
 * @param action the verb and its object, as in "pause job 'invoices'"
 */
export function confirmAction({ action, explanation, confirmLabel, perform }) {
	const dialog = byId('confirmation');
	byId('confirmation-title').textContent = `${action[0].toUpperCase()}${action.slice(1)}?`;
	byId('confirmation-text').textContent = explanation;
	byId('confirm').textContent = confirmLabel;
	dialog.returnValue = '';
	dialog.onclose = async () => {
		if (dialog.returnValue !== 'confirm') {
			return;
		}
		showFailure('');
		const pending = byId('pending-actions').appendChild(element('p', `The request to ${action} is pending...`));
		try {
			await perform();
			document.dispatchEvent(new Event('actionperformed'));
		}
		catch (error) {
			const outcome = error.rejected ? `Failed to ${action}.` : `The request to ${action} may or may not have taken effect.`;
			showFailure(`${outcome} ${error.message}`);
		}
		pending.remove();
	};
	dialog.showModal();
}

function showFailure(text) {
	byId('action-failure').hidden = !text;
	byId('action-failure-text').textContent = text;
}

byId('dismiss').onclick = () => {
	showFailure('');
	restoreFocus();
};
