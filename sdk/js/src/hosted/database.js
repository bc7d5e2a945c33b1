// `firebase/database`. Apps create references and queries at start-up, so only using one fails.

/** @import { FirebaseApp } from '../firestore/app.js' */
import { automaticId } from '../automatic-id.js';
import { defaultApp } from '../firestore/instance.js';
import { failures, ignore, warnOnce } from './service.js';

export {
  ignore as connectDatabaseEmulator,
  ignore as enableLogging,
  ignore as forceLongPolling,
  ignore as forceWebSockets,
  ignore as goOffline,
  ignore as goOnline,
  ignore as off,
} from './service.js';

const { failure, rejecting } = failures('database', 'a Realtime Database server');

export class Database {
  type = 'database';

  /** @param {FirebaseApp} app */
  constructor(app) {
    this.app = app;
  }
}

class Reference {
  #segments;

  /** @param {string} path */
  constructor(path) {
    this.#segments = path.split('/').filter(Boolean);
  }

  get key() {
    return this.#segments.at(-1) ?? null;
  }

  /** @returns {Reference | null} */
  get parent() {
    return this.key === null ? null : new Reference(this.#segments.slice(0, -1).join('/'));
  }

  get root() {
    return new Reference('');
  }

  get ref() {
    return this;
  }

  /** @param {unknown} other */
  isEqual(other) {
    return String(other) === this.toString();
  }

  toString() {
    return `/${this.#segments.join('/')}`;
  }

  toJSON() {
    return this.toString();
  }
}

export class QueryConstraint {
  /** @param {string} type */
  constructor(type) {
    this.type = type;
  }
}

export class OnDisconnect {
  cancel = rejecting('OnDisconnect.cancel');
  remove = rejecting('OnDisconnect.remove');
  set = rejecting('OnDisconnect.set');
  setWithPriority = rejecting('OnDisconnect.setWithPriority');
  update = rejecting('OnDisconnect.update');
}

// No call returns an instance of these.
export class DataSnapshot {}
export class TransactionResult {}

export const getDatabase = (app = defaultApp('getDatabase')) => new Database(app);
/** @param {Database} _database */
export const ref = (_database, path = '') => new Reference(path);
/** @param {Database} _database @param {string} url */
export const refFromURL = (_database, url) => new Reference(new URL(url).pathname);
/** @param {Reference} parent @param {string} path */
export const child = (parent, path) => new Reference(`${parent}/${path}`);
/** @param {Reference} base */
export const query = (base) => base;
export const onDisconnect = () => new OnDisconnect();
export const serverTimestamp = () => ({ '.sv': 'timestamp' });
/** @param {number} delta */
export const increment = (delta) => ({ '.sv': { increment: delta } });

/**
 * Without a value, it only names a new child.
 * @param {Reference} parent @param {unknown} [value]
 */
export function push(parent, value) {
  const key = automaticId();
  const written = value == null ? Promise.resolve(child(parent, key)) : rejecting('push')();
  const thenable = { then: written.then.bind(written), catch: written.catch.bind(written) };
  return Object.assign(child(parent, key), thenable);
}

/** @param {string} type */
const constraint = (type) => () => new QueryConstraint(type);

export const endAt = constraint('endAt');
export const endBefore = constraint('endBefore');
export const equalTo = constraint('equalTo');
export const limitToFirst = constraint('limitToFirst');
export const limitToLast = constraint('limitToLast');
export const orderByChild = constraint('orderByChild');
export const orderByKey = constraint('orderByKey');
export const orderByPriority = constraint('orderByPriority');
export const orderByValue = constraint('orderByValue');
export const startAfter = constraint('startAfter');
export const startAt = constraint('startAt');

export const get = rejecting('get');
export const remove = rejecting('remove');
export const runTransaction = rejecting('runTransaction');
export const set = rejecting('set');
export const setPriority = rejecting('setPriority');
export const setWithPriority = rejecting('setWithPriority');
export const update = rejecting('update');

/** @type {(caller: string) => (query: unknown, next: unknown, cancel?: unknown) => () => void} */
const listening = (caller) => (_query, _next, cancel) => {
  if (typeof cancel !== 'function') {
    warnOnce(failure(caller));
    return ignore;
  }
  const timer = setTimeout(() => cancel(failure(caller)));
  return () => clearTimeout(timer);
};

export const onChildAdded = listening('onChildAdded');
export const onChildChanged = listening('onChildChanged');
export const onChildMoved = listening('onChildMoved');
export const onChildRemoved = listening('onChildRemoved');
export const onValue = listening('onValue');
