// A backend that installs a schema and adds its id to each document request. The replica translates.

/** @import { Lens, Schema } from './index.js' */
/** @import { Backend } from './internal.js' */
import { RhizomeError } from '../error.js';
import { isolated } from '../isolated.js';

/**
 * The schema was removed, or the pod switched to another identity.
 * @param {unknown} error
 */
const isUninstalled = (error) => error instanceof RhizomeError && error.id === 'RZ-0601';

export class Lensed {
  #definition;
  /** @type {Promise<string> | undefined} */
  #installing;
  /** @type {string | undefined} */
  #id;
  /** Requests that wait for the installation. Later ones must not overtake them. */
  #waiting = 0;

  /**
   * @param {Backend} backend
   * @param {{ app: string, schema: Schema, lenses?: readonly Lens[] }} definition
   */
  constructor(backend, definition) {
    if (typeof definition.schema !== 'object' || !Array.isArray(definition.lenses ?? [])) {
      throw RhizomeError.invalid('connect(): schema must be an object, and lenses an array');
    }
    this.backend = backend;
    this.#definition = JSON.stringify(definition);
  }

  get source() {
    return this.backend.source;
  }

  /** @param {Promise<unknown>} work */
  _finish(work) {
    this.backend._finish?.(work);
  }

  /** @type {(method: string, request: string) => Promise<unknown>} */
  async ask(method, request) {
    if (!/^(data|text|list|conflict)\./.test(method)) return this.backend.ask(method, request);
    const send = () => this.#send(request, (named) => this.backend.ask(method, named));
    try {
      return await send();
    } catch (error) {
      if (!isUninstalled(error)) throw error;
      this.#forget();
      return send();
    }
  }

  /** @type {Backend['watch']} */
  watch(request, hear, fail) {
    /** @type {(() => void) | undefined} */
    let stop = () => {};
    let isRestarting = false;
    /** @param {unknown} error */
    const failed = (error) => {
      if (!stop) return;
      if (isRestarting || !isUninstalled(error)) return isolated(() => fail(error));
      isRestarting = true;
      this.#forget();
      start();
    };
    /** @param {object} event */
    const heard = (event) => {
      const told = isRestarting ? { ...event, again: true } : event;
      isRestarting = false;
      hear(told);
    };
    const start = () => {
      this.#send(request, (named) => (stop &&= this.backend.watch(named, heard, failed))).catch(failed);
    };
    start();
    return () => {
      stop?.();
      stop = undefined;
    };
  }

  /** @type {(request: string, send: (named: string) => unknown) => Promise<unknown>} */
  async #send(request, send) {
    let id = this.#id;
    if (!id || this.#waiting > 0) {
      this.#waiting += 1;
      const installing = (this.#installing ??= this.#install());
      this._finish(installing.catch(() => {}));
      try {
        id = await installing;
      } finally {
        this.#waiting -= 1;
      }
    }
    return send(`{"schema":"${id}",${request.slice(1)}`);
  }

  async #install() {
    try {
      /** @type {{ id: string }} */
      const { id } = await this.backend.ask('schema.add', this.#definition);
      return (this.#id = id);
    } catch (error) {
      this.#installing = undefined;
      throw error;
    }
  }

  #forget() {
    if (this.#id) this.#installing = this.#id = undefined;
  }
}
