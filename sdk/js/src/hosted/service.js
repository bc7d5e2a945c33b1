// Shared parts of the entries for Firebase's hosted services, which a pod does not replace.

import { FirebaseError } from '../firestore/error.js';
import { defaultApp } from '../firestore/instance.js';

/** @import { FirebaseApp } from '../firestore/app.js' */

/** @param {string} code @param {string} caller @param {string} server */
export function needsServer(code, caller, server) {
  const message = `${caller}(): this call needs ${server}, which Rhizome does not provide`;
  return new FirebaseError(code, message);
}

/**
 * Creates a function that returns one handle per app.
 * @param {string} caller @returns {(app?: FirebaseApp) => { app: FirebaseApp }}
 */
export function handleGetter(caller) {
  const handles = new WeakMap();
  return (app = defaultApp(caller)) => {
    if (!handles.has(app)) handles.set(app, { app });
    return handles.get(app);
  };
}

/** @type {Set<string>} */
const reported = new Set();

/**
 * Reports the failure of a call that returns no promise. Firebase never throws from these, so
 * apps do not catch.
 * @param {Error} error
 */
export function warnOnce({ message }) {
  if (!reported.has(message)) console.warn(message);
  reported.add(message);
}

export const isSupported = async () => false;

/** For settings of a service that is never contacted. */
export const ignore = () => {};
