// What both faces of the package ask of an open pod. It knows neither, so a page loads only the one that it imports.

import { closed, dataOf } from './error.js';
import { opaque } from './opaque.js';
import { parse } from './values.js';

/** An open pod, without a way to documents. */
export class OpenPod {
  static {
    opaque(this);
  }

  #seat;
  /** Edits of texts and lists that are under way. */
  #edits = new Set();
  /** Request counts and a barrier, so that `erase.js` misses no concurrent write. */
  _started = 0;
  _finished = 0;
  _isErased = false;

  /** `seat` is the replica here, or the way to the tab that has it. */
  constructor(seat) {
    this.#seat = seat;
  }

  /** Answers a request of the local API (`docs/format/local-api.md`), given as JSON. */
  async ask(method, request) {
    if (this._isErased) throw closed();
    this._started += 1;
    try {
      return dataOf(parse(await this.#seat.ask(method, request)));
    } finally {
      this._finished += 1;
    }
  }

  /**
   * How this device stands to the others of its identity: `connected` to those that decide,
   * `current` with all that they confirmed, `settled` if all that was written here is confirmed,
   * `removed` by the person, `damaged` if its storage lost changes; `alarms` counts lies that were caught.
   */
  async status() {
    return JSON.parse(await this.#seat.standing());
  }

  /**
   * Calls `listener` with the status now and after each change; returns what ends that. `fail`
   * hears that a browser has lost the pod.
   */
  watchStatus(listener, fail) {
    return this._watchStatus(listener, true, fail);
  }

  /** @private The same for who may not want Node to go on running for it. */
  _watchStatus(listener, keepsAlive, fail) {
    return this.#seat.watchStanding(listener, keepsAlive, fail);
  }

  /** @private Another value once the pod went over to another identity, where versions mean something else. */
  get source() {
    return this.#seat.source;
  }

  /** The seat, if other handles and tabs may share the replica. For `erase.js`. */
  get _tabs() {
    return this.#seat.endAllIfIdle ? this.#seat : undefined;
  }

  /** @private The bytes of the identity's genesis record. */
  async _genesis() {
    return Uint8Array.from(dataOf(JSON.parse(await this.#seat.genesis())));
  }

  /** @private Has connections to others, or none until it is told otherwise. */
  async _setOnline(isOnline) {
    await this.#seat.setOnline(isOnline);
  }

  /** Calls `hear` with each event of `data.watch`, or `fail` with an error; returns what ends it. */
  watch(request, hear, fail, method) {
    return this.#seat.watch(request, hear, fail, method);
  }

  /** @private As [`Database._finish`]. */
  _finish(edit) {
    this.#edits.add(edit);
    edit.then(() => this.#edits.delete(edit));
  }

  /** Closes it, once what is being written is on the disk. */
  async close() {
    if (this.#edits.size > 0) await Promise.all(this.#edits);
    await this.#seat.close();
  }
}
