// The documents of one app.

import { checkFunction, nameOf, waitsForCommit } from './arguments.js';
import { Batch } from './batch.js';
import { Collection, Query } from './collection.js';
import { Document, DocumentRef, rejectedWrite } from './document.js';
import { RhizomeError } from './error.js';
import { unheard } from './isolated.js';
import { opaque } from './opaque.js';
import { requestObservers } from './request-observers.js';
import { isMerelyKnown, step } from './results.js';
import { search } from './search.js';
import { Presence } from './spaces/presence.js';
import { Proposals, propose } from './spaces/proposals.js';
import { transact } from './transaction.js';
import { unconfirmed, verdict } from './verdict.js';
import { Lensed } from './views/lensed.js';
import { Stream } from './views/stream.js';

/** The documents of one app. */
export class Database {
  static {
    opaque(this);
  }

  #rhizome;
  /** Writes commit in order, so they wait in turn and leave the connection free for other requests. */
  #lastVerdict = Promise.resolve();

  constructor(rhizome, app) {
    this.#rhizome = rhizome;
    /** Whose documents: another program with the same name shows the same ones. */
    this.app = app;
  }

  /** A collection, there or not. */
  collection(path, ...more) {
    return new Collection(this, nameOf('collection(): path', path, more));
  }

  /** The documents of all collections of one name, wherever they lie. */
  collectionGroup(name) {
    return new Query(this, nameOf('collectionGroup(): name', name), { group: true });
  }

  /** A document, there or not. */
  doc(path, ...more) {
    return new DocumentRef(this, nameOf('doc(): path', path, more));
  }

  /** Ranked full-text search in this app's documents, including those in spaces. */
  search(words, options) {
    return search(this, words, options);
  }

  /** The same database through a schema: writes are validated, and undeclared fields are hidden and preserved. */
  withSchema(schema, lenses) {
    return new Database(new Lensed(this.#stored, { app: this.app, schema, lenses }), this.app);
  }

  /** An event stream of this app, or of another `app`. */
  stream(name, { app = this.app } = {}) {
    return new Stream(app === this.app ? this : new Database(this.#stored, app), this.#stored, name);
  }

  /** Live values of a space's members on a topic, usually a document path. */
  presence(path) {
    return new Presence(this.#stored, { app: this.app, path: nameOf('presence(): path', path) });
  }

  /** Submits the writes that `write` makes on its draft for review. */
  async propose(title, write) {
    if (this.#rhizome instanceof Lensed) throw RhizomeError.invalid('propose(): proposals use stored fields; connect without a schema');
    return propose(this, title, write);
  }

  /** This app's proposals in the space. */
  get proposals() {
    return new Proposals(this);
  }

  get #stored() {
    return this.#rhizome instanceof Lensed ? this.#rhizome.backend : this.#rhizome;
  }

  /** Whether another one is of the same app, and of the same pod. */
  isEqual(other) {
    return this.#rhizome === other.#rhizome && this.app === other.app;
  }

  /** Writes that happen together or not at all. */
  batch() {
    return new Batch(this);
  }

  /**
   * Calls `update` with a transaction, again if somebody changed what it read, `maxAttempts` times at
   * most. Resolves with its result once the writes are committed.
   */
  transaction(update, options) {
    return transact(this, update, options);
  }

  /** The user's writes that were saved and then rejected at commit, newest first. */
  async rejectedWrites() {
    const db = new Database(this.#stored, this.app);
    return (await this.#stored.ask('replica.rejected', JSON.stringify({ app: this.app }))).map((told) => rejectedWrite(db, told));
  }

  /** @private Sends a write. With `wait: 'committed'` in `options`, it settles with the verdict. */
  _write(method, members, options) {
    return waitsForCommit(options) ? this.ask(method, members).then((saved) => this._committed(saved)) : this.ask(method, members);
  }

  /** @private */
  async _committed({ receipt }) {
    const waiting = this.#lastVerdict.then(() => verdict(this.#stored, this.app, receipt));
    this.#lastVerdict = waiting.catch(() => {});
    if (!(await waiting)) throw unconfirmed('write', 'this device was linked again');
  }

  /** @private Changes when the documents may be those of another identity than before. */
  get _source() {
    return this.#rhizome.source;
  }

  /** Asks the replica. `members` are those of the request, as JSON. */
  ask(method, members) {
    const body = `{"app":${JSON.stringify(this.app)},${members}}`;
    const response = this.#rhizome.ask(method, body);
    for (const observe of requestObservers()) observe({ db: this, method, body, response });
    return response;
  }

  /** @private Has the pod stay open until an edit that waits for its turn has ended. */
  _finish(edit) {
    this.#rhizome._finish?.(edit);
  }

  /**
   * Keeps a result up to date, and tells it after each change. `fail` hears why there is none; if
   * nobody listens, the error is nobody's and ends the program, as any other.
   */
  watch({ path, selection }, listener, fail = unheard) {
    checkFunction('watch(): listener', listener);
    const rest = selection ? `,${selection}` : '';
    const asked = `{"app":${JSON.stringify(this.app)},"path":${JSON.stringify(path)},"metadata":true${rest}}`;
    let known;
    const docs = new WeakMap();
    const doc = (told) => {
      if (!docs.has(told)) docs.set(told, new Document(this, told));
      return docs.get(told);
    };
    const hear = (event) => {
      const result = step(known ?? [], event);
      const isNews = !known || result.changes.length > 0;
      known = result.docs;
      // Another tab that leads tells everything again; what is known elsewhere the status tells.
      if (!isNews) return;
      const kind = (change, at) => (isMerelyKnown(change, result.before[at]) ? 'metadata' : change.kind);
      const changes = result.changes.map((change, at) => ({ kind: kind(change, at), doc: doc(change) }));
      listener({ docs: known.map(doc), changes });
    };
    return this.#rhizome.watch(asked, hear, fail);
  }
}
