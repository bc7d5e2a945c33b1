// The protocol number, which pods, hosts and tabs must share. See `docs/decision/versions.md`.

import { RhizomeError } from './error.js';

/** The same as in `root/identity/src/protocol.rs`. */
export const PROTOCOL = 2;

/** A pod closes a device's WebSocket with this code plus its protocol number. */
const CLOSE_CODE_BASE = 3999;

/**
 * The protocol number in a WebSocket's close code, unless it is this SDK's.
 * @param {unknown} code
 */
export function otherProtocol(code) {
  const number = Number(code) - CLOSE_CODE_BASE;
  return number > 0 && number !== PROTOCOL ? number : undefined;
}

/**
 * The error for a pod or host that speaks the protocol `number`.
 * @param {string} address @param {number} number
 */
export function peerRefusal(address, number) {
  const [what, hint] = number < PROTOCOL
    ? ['an older version of Rhizome and needs an update', 'update Rhizome there, or ask its operator to']
    : ['a newer version of Rhizome, so this app needs an update', 'reload the page, or update the SDK'];
  return refusal(`peer at ${address} runs ${what}`, hint);
}

/**
 * The error for a tab whose pod is open in a tab that speaks the protocol `theirs`.
 * @param {number} theirs @param {number} ours
 */
export function tabRefusal(theirs, ours) {
  return theirs < ours
    ? refusal('the pod is open in another tab, which runs an older version and needs an update', "close or reload the app's other tabs")
    : refusal('the pod is open in another tab, which runs a newer version, so this tab needs an update', 'reload this page');
}

/** @param {string} message @param {string} hint */
const refusal = (message, hint) => new RhizomeError({ code: 'unimplemented', id: 'RZ-0210', message, hint });
