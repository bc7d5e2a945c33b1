// One document: where it is, and what it holds.

import { checkFunction, checkNoField, described, merges, nameOf } from './arguments.js';
import { during } from './during.js';
import { RhizomeError, replicaError } from './error.js';
import { changeOf, lostOf } from './history.js';
import { List } from './list.js';
import { opaque } from './opaque.js';
import { Text } from './text.js';
import { TAGS, TO_TEXT, decodeFields, encodeFields, encodeSet, tagged } from './values.js';

/** How values are read; references lead to documents of the same pod. */
const tagsOf = (db) => ({ ...TAGS, $reference: (path) => new DocumentRef(db, path) });

/** An item of `replica.rejected`, as apps get it. */
export function rejectedWrite(db, { id, error, changes }) {
  const change = (told) => {
    const { kind, fields } = changeOf(told, tagsOf(db));
    return { ref: new DocumentRef(db, told.path), kind, fields };
  };
  return { id, at: new Date(changes[0].at_ms), error: replicaError(error), changes: changes.map(change) };
}

/** A document as it was read. */
export class Document {
  constructor(db, told) {
    /** Where it is. */
    this.ref = new DocumentRef(db, told.path);
    /** Its fields. */
    this.data = decodeFields(told.fields, tagsOf(db));
    /** How far its newest change has travelled: `local`, `copied`, `committed` or `pinned`. */
    this.durability = told.durability;
    /** How many values lost against others, and wait for somebody to look: `ref.conflicts()`. */
    this.conflicts = told.conflicts ?? 0;
  }

  /** The last part of its path. */
  get id() {
    return this.ref.id;
  }
}

/** Where a document is, whether it exists or not. */
export class DocumentRef {
  static {
    opaque(this);
  }

  #db;

  constructor(db, path) {
    this.#db = db;
    /** For example `todos/milk`. */
    this.path = path;
  }

  [TO_TEXT]() {
    return tagged('$reference', JSON.stringify(this.path));
  }

  /** The last part of its path. */
  get id() {
    return this.path.slice(this.path.lastIndexOf('/') + 1);
  }

  /** Whether another one leads to the same document, of the same pod. */
  isEqual(other) {
    return other instanceof DocumentRef && this.#db.isEqual(other.#db) && this.path === other.path;
  }

  /** @private Whether it is a document of this app, in this pod. */
  _isOf(db) {
    return this.#db.isEqual(db);
  }

  /** Reads it; `undefined` if it does not exist. */
  async get() {
    const told = await this._read('local');
    return told && new Document(this.#db, told);
  }

  /** @private The document as the pod tells it, at a level. */
  async _read(level) {
    const path = JSON.stringify(this.path);
    try {
      return (await this.#db.ask('data.get', `"path":${path},"level":"${level}"`)).document;
    } catch (error) {
      if (error.code === 'not-found') return undefined;
      throw error;
    }
  }

  /** Writes it whole; with `merge`, only the fields that are given. Durable here when it resolves. */
  async set(fields, options) {
    await this._set('set', fields, merges(options, 'wait'), options);
  }

  /** @private `caller` is the function that error messages name. */
  _set(caller, fields, merge, options) {
    const members = during(caller, () => encodeSet(fields, merge));
    return this.#db._write('data.set', `"path":${JSON.stringify(this.path)},${members}`, options);
  }

  /** Changes fields, which are named with dots where they lie deeper. It must exist. */
  async update(fields, options) {
    const update = `"path":${JSON.stringify(this.path)},"fields":${during('update', () => encodeFields(fields))}`;
    await this.#db._write('data.update', update, options);
  }

  /** Opens a field as a text that several people write at once. The document must exist. */
  async text(field) {
    const text = new Text(this.#db, this.path, nameOf('text(): field', field));
    await text.refresh();
    return text;
  }

  /** Opens a field as a list that several people change at once. The document must exist. */
  async list(field) {
    const list = new List(this.#db, this.path, nameOf('list(): field', field), tagsOf(this.#db));
    await list.refresh();
    return list;
  }

  /** Removes it. */
  async delete(options) {
    checkNoField(options);
    await this.#db._write('data.delete', `"path":${JSON.stringify(this.path)}`, options);
  }

  /**
   * Who changed it, when, and on which device; `limit` changes, or 50. The last that took effect comes first: one that
   * was written offline may be older than the next.
   */
  async history({ limit } = {}) {
    const some = limit === undefined ? '' : `,"limit":${countOf(limit)}`;
    const { entries } = await this.#db.ask('data.history', `"path":${JSON.stringify(this.path)}${some}`);
    return entries.map((told) => changeOf(told, tagsOf(this.#db)));
  }

  /** Writes it as it was after one of the changes of its history, as a new change. */
  async restore(change) {
    const event = change?.event;
    if (typeof event !== 'string') throw RhizomeError.invalid('restore(): change must be an entry of `await ref.history()`');
    const restore = `"path":${JSON.stringify(this.path)},"event":${JSON.stringify(event)}`;
    await this.#db.ask('data.restore', restore);
  }

  /** Values that lost against others whose writers did not know them, oldest first. */
  async conflicts() {
    const asked = this.#db.ask('conflict.list', `"path":${JSON.stringify(this.path)}`);
    const { documents } = await asked.catch((error) => {
      if (error.code === 'not-found') return { documents: [] };
      throw error;
    });
    return documents.flatMap(({ lost }) => lost).map((told) => lostOf(told, tagsOf(this.#db)));
  }

  /** Settles them: `lost` comes back, or without it all stays as it is. */
  async resolve(...given) {
    const [lost] = given;
    // What was to be chosen and is missing would dismiss them all.
    if (given.length > 0 && typeof lost?.id !== 'string') {
      throw RhizomeError.invalid(`resolve(): the argument must be one of \`await ref.conflicts()\`, got ${described(lost)}`);
    }
    const take = lost ? `,"take":${JSON.stringify(lost.id)}` : '';
    await this.#db.ask('conflict.resolve', `"path":${JSON.stringify(this.path)}${take}`);
  }

  /**
   * Calls `listener` with the document now and after each change, `undefined` if it does not exist,
   * or `fail` with an error; returns what ends that.
   */
  watch(listener, fail) {
    checkFunction('watch(): listener', listener);
    // The pod would follow the collection of that name.
    if (this.path.split('/').length % 2 === 1) throw RhizomeError.invalid(`watch(): \`${this.path}\` is not a document path`);
    return this.#db.watch({ path: this.path }, ({ docs }) => listener(docs[0]), fail);
  }
}

/** A limit as JSON can say it. The pod cuts one that is too high down to its own. */
function countOf(limit) {
  if (limit === Infinity) return Number.MAX_SAFE_INTEGER;
  if (Number.isSafeInteger(limit) && limit >= 1) return limit;
  throw RhizomeError.invalid(`history(): limit must be a positive integer, got ${described(limit)}`);
}
