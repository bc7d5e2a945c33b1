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

/**
 * Creates the functions of a service that fail with the code `SERVICE/unimplemented`.
 * @param {string} service @param {string} server Completes "this call needs".
 */
export function failures(service, server) {
  /** @param {string} caller */
  const failure = (caller) => needsServer(`${service}/unimplemented`, caller, server);
  return {
    failure,
    /** @type {(caller: string) => () => Promise<never>} */
    rejecting: (caller) => () => Promise.reject(failure(caller)),
    /** @type {(caller: string) => () => () => void} For a listener that is never called. */
    subscribing: (caller) => () => {
      warnOnce(failure(caller));
      return ignore;
    },
  };
}

/**
 * An enumeration whose values are its names, or derived from them.
 * @param {string} names Separated by white space. @param {(name: string) => string} toValue
 */
export function enumeration(names, toValue = (name) => name) {
  return Object.fromEntries(names.trim().split(/\s+/).map((name) => [name, toValue(name)]));
}

/** @param {string} name */
export const toKebabCase = (name) => name.toLowerCase().replaceAll('_', '-');

export const isSupported = async () => false;

/** For settings of a service that is never contacted. */
export const ignore = () => {};
