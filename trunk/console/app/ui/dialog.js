// Modal dialogs, side drawers and toasts.

/** @import { Child } from './dom.js' */
import { fill, h } from './dom.js';
import { icon } from './icons.js';

const TOAST_MS = 3000;
const ACTION_TOAST_MS = 15_000;

/** @typedef {ReturnType<typeof dialog>} Dialog */

/**
 * Opens a dialog. Its `signal` aborts when it closes, which cancels the calls that use it.
 * @param {string} title
 * @param {{ shape?: 'narrow' | 'wide' | 'drawer', hasEdits?: () => boolean }} options
 */
export function dialog(title, { shape = 'narrow', hasEdits } = {}) {
  const closed = new AbortController();
  const body = h('div.dialog-body.stack');
  const close = () => element.close();
  const mayDismiss = () => !hasEdits?.() || confirm('Discard your unsaved changes?');
  const dismiss = h(
    'button.button.quiet',
    { 'aria-label': 'Close', onclick: () => mayDismiss() && close() },
    icon('close'),
  );
  /** @type {HTMLDialogElement} */
  const element = h(
    `dialog.${shape}`,
    { 'aria-label': title, tabindex: -1 },
    h('div.dialog-head', h('h2.clip', title), dismiss),
    body,
  );
  element.oncancel = (event) => event.target !== element || mayDismiss();
  element.onclose = () => {
    element.remove();
    closed.abort();
  };
  addEventListener('beforeunload', (event) => hasEdits?.() && event.preventDefault(), {
    signal: closed.signal,
  });
  document.body.append(element);
  element.showModal();
  /** @param {Child[]} children */
  const show = (...children) => {
    fill(body, children);
    const first = body.querySelector('input, textarea');
    (first instanceof HTMLElement ? first : element).focus();
  };
  /** @param {Child[]} children */
  const finish = (...children) =>
    show(children, h('div.actions.end', h('button.button.primary', { onclick: close }, 'Done')));
  return { show, finish, close, signal: closed.signal };
}

/**
 * @param {string} text
 * @param {Node} [action] A button. The toast then stays longer.
 */
export function toast(text, action) {
  const element = h('div.toast', { popover: 'manual' }, icon('good'), text, action);
  document.getElementById('toasts')?.replaceChildren(element);
  element.showPopover();
  setTimeout(() => element.remove(), action ? ACTION_TOAST_MS : TOAST_MS);
}
