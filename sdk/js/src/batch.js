// Several writes that happen together or not at all.

import { checkNoField, described, merges, waitsForCommit } from './arguments.js';
import { during } from './during.js';
import { RhizomeError } from './error.js';
import { opaque } from './opaque.js';
import { encodeFields, encodeSet } from './values.js';

/** Collects writes, for a batch or a transaction. */
export class Writes {
  #db;
  #ops = [];

  constructor(db) {
    this.#db = db;
  }

  /** @private The writes, as JSON. */
  get _ops() {
    return this.#ops;
  }

  /** @private */
  _checkOwn(ref) {
    if (!ref?._isOf) throw RhizomeError.invalid(`ref must be a reference from \`db.doc(path)\`, got ${described(ref)}`);
    if (!ref._isOf(this.#db)) throw RhizomeError.invalid(`ref \`${ref.path}\` belongs to another app or pod`);
  }

  #add(op, ref, rest = '') {
    during(op, () => this._checkOwn(ref));
    this.#ops.push(`{"op":"${op}","path":${JSON.stringify(ref.path)}${rest}}`);
    return this;
  }

  /** Writes a document whole; with `merge`, only the fields that are given. */
  set(ref, fields, options) {
    return this.#add('set', ref, `,${during('set', () => encodeSet(fields, merges(options)))}`);
  }

  /** Changes fields of a document that must exist. */
  update(ref, fields) {
    return this.#add('update', ref, `,"fields":${during('update', () => encodeFields(fields))}`);
  }

  /** Appends an event to a stream. */
  emit(stream, type, data, options) {
    if (!stream?._event) throw RhizomeError.invalid(`emit(): stream must come from \`db.stream(name)\`, got ${described(stream)}`);
    return this.set(...stream._event(type, data, options));
  }

  /** Removes a document. */
  delete(ref, field) {
    checkNoField(field);
    return this.#add('delete', ref);
  }
}

/** Writes that are collected, then done as one. */
export class Batch extends Writes {
  static {
    opaque(this);
  }

  #db;
  #isCommitted = false;

  constructor(db) {
    super(db);
    this.#db = db;
  }

  /** @private */
  _checkOwn(ref) {
    this.#checkOpen();
    super._checkOwn(ref);
  }

  /** All its writes would be done again, and an increment count twice. */
  #checkOpen() {
    if (this.#isCommitted) throw RhizomeError.precondition('the batch is already committed', 'start a new one with db.batch()');
  }

  /** Does them all, once. Durable here when it resolves. */
  async commit(options) {
    const waits = waitsForCommit(options);
    during('commit', () => this.#checkOpen());
    this.#isCommitted = true;
    let saved;
    try {
      if (this._ops.length > 0) saved = await this.#db.ask('data.batch', `"ops":[${this._ops.join()}]`);
    } catch (error) {
      this.#isCommitted = false;
      throw error;
    }
    if (saved && waits) await this.#db._committed(saved);
  }
}
