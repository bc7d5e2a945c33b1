// An open pod, as apps hold it.

import { Database } from './database.js';
import { RhizomeError } from './error.js';
import { opaque } from './opaque.js';
import { platform } from './platform.js';
import { parse } from './values.js';

/** An open pod. */
export class Rhizome {
  static {
    opaque(this);
  }

  #seat;
  /** Edits of texts and lists that are under way. */
  #edits = new Set();

  /** @private `seat` is the replica here, or the way to the tab that has it. */
  constructor(seat) {
    this.#seat = seat;
  }

  /**
   * Opens a pod. In Node the name is a folder, which one program at a time has open; in a browser it
   * is one of the site's, which all its tabs share. Without a name it is in memory, and gone with
   * the program.
   */
  static async open(name) {
    const { openSeat } = await platform();
    return new Rhizome(await openSeat(name));
  }

  /**
   * Opens a pod as a device of an identity that exists. `rhizome device link` on another device
   * shows the `code`; `showDigits` gets the six digits that the person types there. `as` is what
   * this device is called, `address` where the other pod is reached, if not on this computer. What
   * the pod held before is there as well when this resolves.
   */
  static async join(name, { code, as, address, showDigits }) {
    const { openSeat } = await platform();
    return new Rhizome(await openSeat(name, { code, as, address, showDigits }));
  }

  /** The documents of an app, named like a domain: `org.example.todo`. */
  connect(app) {
    return new Database(this, app);
  }

  /** Answers a request of the local API (`docs/format/local-api.md`), given as JSON. */
  async ask(method, request) {
    const { data, error } = parse(await this.#seat.ask(method, request));
    if (error) throw new RhizomeError(error);
    return data;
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

  /**
   * Drops all earlier versions of the documents of all apps, on a device that is not linked with others, and resolves with
   * how many bytes that gave back. The documents stay as they are, with their conflicts.
   */
  async forgetHistory() {
    const { needed, freed_bytes: freed } = await this.ask('snapshot.prune', '{"forget":true}');
    if (needed) throw RhizomeError.precondition(needed);
    return freed;
  }

  /** @private Another value once the pod went over to another identity, where versions mean something else. */
  get source() {
    return this.#seat.source;
  }

  /** @private Has connections to others, or none until it is told otherwise. */
  async _setOnline(isOnline) {
    await this.#seat.setOnline(isOnline);
  }

  /** Calls `hear` with each event of `data.watch`, or `fail` with an error; returns what ends it. */
  watch(request, hear, fail) {
    return this.#seat.watch(request, hear, fail);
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
