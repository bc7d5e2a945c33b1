// Polls the pod's status and tells screens when to reload. A stream per tab would use up the six
// connections that a browser allows for one origin.

/** @import { Backend, Status } from './types.js' */

const POLL_MS = 1500;

export class Monitor {
  /** @type {unknown} Why the last poll failed, if it did. */
  error;
  #backend;
  #events = new EventTarget();
  #polling = Promise.resolve();
  #eager = AbortSignal.abort();

  /**
   * @param {Backend} backend
   * @param {Status} status
   */
  constructor(backend, status) {
    this.#backend = backend;
    this.status = status;
    const tick = async () => {
      if (!document.hidden) await this.#enqueue(!this.#eager.aborted);
      setTimeout(tick, POLL_MS);
    };
    setTimeout(tick, POLL_MS);
  }

  /**
   * `status` fires after every poll, `data` when documents may have changed.
   * @param {'status' | 'data'} event
   * @param {AbortSignal} signal
   * @param {() => void} listener
   */
  on(event, signal, listener) {
    this.#events.addEventListener(event, listener, { signal });
  }

  /**
   * Fires `data` after every poll until `signal` aborts, because the status omits a space's edits.
   * @param {AbortSignal} signal
   */
  assumeChanges(signal) {
    this.#eager = signal;
  }

  /** Reloads everything after the user made a change. */
  refresh() {
    return this.#enqueue(true);
  }

  /** @param {boolean} changed */
  #enqueue(changed) {
    this.#polling = this.#polling.then(() => this.#poll(changed));
    return this.#polling;
  }

  /** @param {boolean} changed */
  async #poll(changed) {
    const before = this.error ? '' : revision(this.status);
    try {
      this.status = await this.#backend.call('status', {});
      this.error = undefined;
    } catch (error) {
      this.error = error;
    }
    this.#events.dispatchEvent(new Event('status'));
    if (this.error) return;
    if (changed || revision(this.status) !== before) this.#events.dispatchEvent(new Event('data'));
  }
}

/** @param {Status} status */
function revision({ identity, storage, order, durability, holdings }) {
  return JSON.stringify([identity?.id, storage.events, storage.documents, order.applied, durability, holdings]);
}
