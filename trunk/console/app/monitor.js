// Tells screens when to reload. The pod pushes changes to documents. The status also depends on
// the time and the network, so a visible tab reads it periodically.

/** @import { Backend, Status } from './types.js' */
import { coalesce } from './model/coalesce.ts';

const STATUS_MS = 1500;

/** While subscribed and nothing changes, the status is read once in this many intervals. */
const QUIET_INTERVALS = 2;

/**
 * Whether a method streams until it is cancelled.
 * @param {string} method
 */
export const isSubscription = (method) => method.endsWith('.watch');

export class Monitor {
  /** @type {unknown} Why the pod cannot be reached, if it cannot. */
  error;
  #backend;
  #events = new EventTarget();
  #read = coalesce(() => this.#readStatus());
  #isSubscribed = false;
  /** Whether the next read of the status fires `data`. */
  #isStale = false;
  #quiet = 0;

  /**
   * @param {Backend} backend
   * @param {Status} status
   */
  constructor(backend, status) {
    this.#backend = backend;
    this.status = status;
    document.addEventListener('visibilitychange', () => document.hidden || this.#read());
    this.#run();
  }

  /**
   * `status` fires after every read of the status, `data` when documents may have changed.
   * @param {'status' | 'data'} event
   * @param {AbortSignal} signal
   * @param {() => void} listener
   */
  on(event, signal, listener) {
    this.#events.addEventListener(event, listener, { signal });
  }

  /** Reloads everything after the user made a change. */
  refresh() {
    this.#isStale = true;
    return this.#read();
  }

  async #run() {
    for (;;) {
      if (!this.#isSubscribed && !this.error) this.#subscribe();
      await new Promise((resolve) => setTimeout(resolve, STATUS_MS));
      const isDue = !this.#isSubscribed || ++this.#quiet >= QUIET_INTERVALS;
      // A hidden tab reconnects too, so that it saves its drafts.
      if (this.error || (isDue && !document.hidden)) await this.#read();
    }
  }

  async #subscribe() {
    if (!this.#backend.methods.has('console.watch')) return;
    const onEvent = () => {
      this.#quiet = QUIET_INTERVALS;
      if (document.hidden) this.#isStale = true;
      else this.#events.dispatchEvent(new Event('data'));
    };
    this.#isSubscribed = true;
    // The refresh reports the cause of a failure, and covers the changes that were missed.
    await this.#backend.call('console.watch', {}, { onEvent }).catch(() => {});
    this.#isSubscribed = false;
    await this.refresh();
  }

  async #readStatus() {
    const before = this.error || this.#isStale ? undefined : this.status;
    [this.#isStale, this.#quiet] = [false, 0];
    try {
      this.status = await this.#backend.call('status', {});
      this.error = undefined;
    } catch (error) {
      this.error = error;
    }
    this.#events.dispatchEvent(new Event('status'));
    if (this.error || (before && revision(before) === revision(this.status))) return;
    this.#events.dispatchEvent(new Event('data'));
  }
}

/** @param {Status} status */
function revision({ identity, storage: { events, documents }, order, durability, holdings }) {
  return JSON.stringify([identity?.id, events, documents, order.applied, durability, holdings]);
}
