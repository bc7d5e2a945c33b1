// A backend that directs each request to one space, in this program's replica or in a pod.

/** @import { Status } from '../index.js' */
/** @import { Backend } from '../views/internal.js' */

/** Schemas are installed in the identity, and decoding needs no documents. */
const UNROUTED = /^(schema|reducer)\./;

/** @type {WeakMap<Backend, Map<string, SpaceBackend>>} */
const backends = new WeakMap();

/**
 * Returns the same object for the same arguments, so that references and queries compare equal.
 * @param {Backend} identity @param {string} space A name or id.
 */
export function inSpace(identity, space) {
  /** @type {Map<string, SpaceBackend>} */
  const known = backends.get(identity) ?? new Map();
  const backend = known.get(space) ?? new SpaceBackend(identity, space);
  backends.set(identity, known.set(space, backend));
  return backend;
}

class SpaceBackend {
  /** @param {Backend} identity @param {string} space */
  constructor(identity, space) {
    this.identity = identity;
    this.space = space;
  }

  get source() {
    return this.identity.source;
  }

  /** @template T @param {string} method @param {string} request @returns {Promise<T>} */
  ask(method, request) {
    return this.identity.ask(method, UNROUTED.test(method) ? request : this.#address(request));
  }

  /** @type {Backend['watch']} */
  watch(request, hear, fail, method) {
    return this.identity.watch(this.#address(request), hear, fail, method);
  }

  /** @returns {Promise<Status>} */
  status() {
    return this.ask('replica.status', '{}');
  }

  /** @type {(listener: (status: Status) => void, keepsAlive: boolean, fail?: (error: unknown) => void) => () => void} */
  _watchStatus(listener, keepsAlive, fail = () => {}) {
    /** @param {{ again?: boolean }} event */
    const hear = ({ again, ...status }) => listener(/** @type {Status} */ (status));
    return this.watch(JSON.stringify({ keepsAlive }), hear, fail, 'replica.status');
  }

  /** @param {Promise<unknown>} work */
  _finish(work) {
    this.identity._finish?.(work);
  }

  /** @param {string} request */
  #address(request) {
    return `{"space":${JSON.stringify(this.space)}${request === '{}' ? '' : ','}${request.slice(1)}`;
  }
}
