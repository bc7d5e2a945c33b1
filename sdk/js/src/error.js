// What goes wrong, with the sixteen codes of Firestore and what helps.

import { shared } from './copies.js';
import { hintForApp } from './hints.js';

/** An error of the pod: `code` is one of Firestore's sixteen, `id` the pod's own (`RZ-0104`). */
export class RhizomeError extends Error {
  static {
    shared(this, 'RhizomeError');
  }

  /** @param {{ code: string, id: string, message: string, causes?: string[], hint?: string, try?: string }} told */
  constructor(told) {
    super([told.message, ...(told.causes ?? [])].join(': '));
    this.name = 'RhizomeError';
    this.code = told.code;
    this.id = told.id;
    this.hint = told.hint ?? told.try;
  }

  /** An argument that this package refuses by itself. */
  static invalid(message) {
    return new RhizomeError({ code: 'invalid-argument', id: 'RZ-0104', message });
  }

  /** An operation that lost to a concurrent one, and can be repeated. */
  static aborted(message) {
    return new RhizomeError({ code: 'aborted', id: 'RZ-0109', message });
  }

  /** Something that the state does not allow. */
  static precondition(message, hint) {
    return new RhizomeError({ code: 'failed-precondition', id: 'RZ-0108', message, hint });
  }
}

/** An error of this program's own replica, from its form in the local API. */
export const replicaError = (error) => new RhizomeError({ ...error, hint: hintForApp(error.hint ?? error.try, error.code) });

/** An error of the replica, which comes as JSON, or of the disk below it. */
export function told(error) {
  if (error instanceof RhizomeError) return error;
  if (typeof error === 'string') return replicaError(JSON.parse(error));
  if (!isStorage(error)) return error;
  if (error.name === 'VersionError') {
    const message = 'cannot open the pod: its storage was written by a newer version of the SDK';
    const hint = 'reload the page';
    return new RhizomeError({ code: 'failed-precondition', id: 'RZ-0304', message, hint });
  }
  const [what, help] = isFull(error)
    ? ['is full', 'free some disk space on this device']
    : ['is not writable', error.syscall ? 'check the folder and its permissions' : 'reload the page'];
  const message = `cannot save: the pod's storage ${what}: ${error.message || error.name}`;
  const hint = `${help}; all acknowledged writes are safe`;
  return new RhizomeError({ code: 'resource-exhausted', id: 'RZ-0302', message, hint });
}

/** Whether a browser or a system has no room for more. */
export function isFull(error) {
  return error.name === 'QuotaExceededError' || error.code === 'ENOSPC' || error.code === 'EDQUOT';
}

/** Whether a system lets nothing be written there. */
export function isWriteProtected(error) {
  return error.code === 'EROFS' || error.code === 'EACCES';
}

/** What browsers and systems throw when they do not keep something. */
function isStorage(error) {
  // Of a read-only disk Node says that a folder which it was to make is not there.
  if (error?.syscall) return error.syscall === 'mkdir' || error.code === 'EIO' || isFull(error) || isWriteProtected(error);
  return typeof DOMException === 'function' && error instanceof DOMException;
}

/** An error in the form of the local API. */
export function errorJson(error) {
  const { code = 'internal', id = 'RZ-0001', message = String(error), hint } = told(error) ?? {};
  return { code, id, message, hint };
}

/** The local API's response to a request that failed. */
export const refusal = (error) => JSON.stringify({ ok: false, error: errorJson(error) });

/** The data of a parsed response. Throws its error. */
export function dataOf({ data, error }) {
  if (error) throw replicaError(error);
  return data;
}

export const closed = (message = 'cannot run the request: the pod was closed') => RhizomeError.precondition(message);

/** The error of every other handle and tab after a sign-out. */
export function signedOut() {
  const message = 'cannot use the pod: the user signed out';
  const hint = 'reload the page';
  return new RhizomeError({ code: 'unauthenticated', id: 'RZ-0101', message, hint });
}

/** What a transaction hears whose reads may be of another identity than its writes would be. */
export function wentOver() {
  const message = 'transaction aborted: the pod reconnected and may have switched to another identity';
  return RhizomeError.aborted(message);
}
