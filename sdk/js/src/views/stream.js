// An event stream. Each event is a document in `rhizome.events/NAME/items`.

/** @import { Database, DocumentRef, EmitOptions } from '../index.js' */
/** @import { Backend } from './internal.js' */
import { RhizomeError } from '../error.js';
import { opaque } from '../opaque.js';

/** Ids increase, because the events of one batch are ordered by id. */
let lastId = 0;

export class Stream {
  static {
    opaque(this);
  }

  #backend;

  /**
   * @param {Database} db
   * @param {Backend} backend Without a schema.
   * @param {string} name
   */
  constructor(db, backend, name) {
    if (typeof name !== 'string' || !/^[^/]+$/.test(name)) {
      throw RhizomeError.invalid('stream(): name must be a non-empty string without `/`');
    }
    this._db = db;
    this.#backend = backend;
    this.app = db.app;
    this.name = name;
  }

  /** @type {(type: string, data?: unknown, options?: EmitOptions) => Promise<string>} */
  async emit(type, data, options) {
    const [ref, fields] = this._event(type, data, options);
    await ref.set(fields);
    return ref.id;
  }

  /** @type {(type: string, data?: unknown, options?: EmitOptions) => [DocumentRef, object]} */
  _event(type, data = null, options = {}) {
    const key = typeof options === 'object' && (options.key ?? '');
    if (typeof type !== 'string' || !type) throw RhizomeError.invalid('emit(): type must be a non-empty string');
    if (typeof key !== 'string') throw RhizomeError.invalid('emit(): options must be { key } with a string');
    lastId = Math.max(lastId + 1, Date.now() * 1000);
    const id = lastId.toString(16).padStart(14, '0') + crypto.getRandomValues(new Uint8Array(8)).toHex();
    return [this._db.doc(`rhizome.events/${this.name}/items/${id}`), { type, key, data }];
  }

  /** @type {<T>(method: string, request: object) => Promise<T>} */
  _ask(method, request) {
    return this.#backend.ask(method, JSON.stringify(request));
  }

  /** @type {(changed: () => void, fail: (error: unknown) => void) => () => void} */
  _watch(changed, fail) {
    return this.#backend.watch(JSON.stringify({ app: this.app, stream: this.name }), changed, fail);
  }
}
