// The API errors that the steps in JavaScript raise or react to.

import { RhizomeError } from '../../error.js';

export const NOT_PERMITTED = 'RZ-0102';
export const PRECONDITION = 'RZ-0108';
export const ABORTED = 'RZ-0109';
export const FULL = 'RZ-0112';
export const INVITE_ENDED = 'RZ-0501';

/** @type {(error: unknown, ...ids: string[]) => boolean} */
export const hasId = (error, ...ids) => error instanceof RhizomeError && ids.includes(error.id);

export const closed = () => RhizomeError.precondition('cannot use the space: it was closed');

/** @type {(reason: string, hint?: string) => RhizomeError} */
export function unreachable(reason, hint = 'try again when it is online') {
  const message = `cannot reach the space's cloud peer or owner: ${reason}`;
  return new RhizomeError({ code: 'unavailable', id: 'RZ-0201', message, hint });
}

/** @param {{ changes: number, attachments: number }} unsent */
export function onlyHere({ changes, attachments }) {
  const counts = Object.entries({ change: changes, attachment: attachments }).filter(([, count]) => count > 0);
  const what = counts.map(([noun, count]) => `${count} ${noun}${count > 1 ? 's' : ''}`).join(' and ');
  const message = `cannot leave: this device has the only copy of ${what}`;
  return new RhizomeError({ code: 'unavailable', id: 'RZ-0201', message, hint: 'try again later, or discard them with `force`' });
}

/** @param {string} [cause] */
export function notReady(cause) {
  const message = 'the space is not available on this device yet';
  return new RhizomeError({ code: 'unavailable', id: 'RZ-0502', message, causes: cause ? [cause] : [] });
}

export function keyRefused() {
  const message = 'the space refused this device: you were removed, or your key was replaced';
  return new RhizomeError({ code: 'permission-denied', id: NOT_PERMITTED, message });
}

/** @param {string} name */
export function nameTaken(name) {
  return new RhizomeError({ code: 'already-exists', id: 'RZ-0106', message: `space \`${name}\` already exists` });
}

/** @param {string} what */
export function needsPod(what) {
  const hint = 'use the `rhizome` command or the console on a linked computer';
  return new RhizomeError({ code: 'unimplemented', id: 'RZ-0005', message: `${what} needs a native pod`, hint });
}
