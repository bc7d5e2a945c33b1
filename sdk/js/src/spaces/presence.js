// One participant's short-lived value on a topic, such as a cursor in a document.

/** @import { Backend } from '../views/internal.js' */
/** @import { Peer } from './index.js' */
import { checkFunction } from '../arguments.js';
import { unheard } from '../isolated.js';
import { opaque } from '../opaque.js';

/** A value expires after 30 seconds. */
const REFRESH_MS = 10_000;

/** @type {WeakMap<Backend, { session: string, timers: Map<string, ReturnType<typeof setInterval>> }>} */
const participants = new WeakMap();

export class Presence {
  static {
    opaque(this);
  }

  #backend;
  #topic;
  #participant;

  /** @param {Backend} backend @param {{ app: string, path: string }} topic */
  constructor(backend, topic) {
    this.#backend = backend;
    this.#topic = topic;
    this.#participant = participants.get(backend) ?? { session: crypto.getRandomValues(new Uint32Array(2)).join('-'), timers: new Map() };
    participants.set(backend, this.#participant);
  }

  /** @param {Presence} other */
  isEqual(other) {
    return this.#backend === other.#backend && JSON.stringify(this.#topic) === JSON.stringify(other.#topic);
  }

  /** @param {unknown} value */
  async set(value = null) {
    const [{ session, timers }, key] = [this.#participant, JSON.stringify(this.#topic)];
    const request = JSON.stringify({ ...this.#topic, session, value });
    const send = () => this.#backend.ask('presence.set', request);
    clearInterval(timers.get(key));
    timers.delete(key);
    if (value !== null) {
      const timer = setInterval(() => send().catch(({ code }) => code === 'unavailable' || clearInterval(timer)), REFRESH_MS);
      timer.unref?.();
      timers.set(key, timer);
    }
    await send();
  }

  clear() {
    return this.set(null);
  }

  /** @param {(peers: Peer[]) => void} listener @param {(error: unknown) => void} fail */
  watch(listener, fail = unheard) {
    checkFunction('watch(): listener', listener);
    let last = '';
    /** @param {{ peers?: Peer[] }} event */
    const hear = ({ peers = [] }) => {
      const others = peers.filter(({ local, session }) => !local || session !== this.#participant.session);
      if (last === JSON.stringify(others)) return;
      last = JSON.stringify(others);
      listener(others);
    };
    return this.#backend.watch(JSON.stringify(this.#topic), hear, fail, 'presence.watch');
  }
}
