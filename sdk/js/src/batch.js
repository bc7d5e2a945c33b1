// Several writes that happen together or not at all.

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
    if (!ref._isOf(this.#db)) throw RhizomeError.invalid(`\`${ref.path}\` is a document of another app`);
  }

  #add(op, ref, rest = '') {
    this._checkOwn(ref);
    this.#ops.push(`{"op":"${op}","path":${JSON.stringify(ref.path)}${rest}}`);
    return this;
  }

  /** Writes a document whole; with `merge`, only the fields that are given. */
  set(ref, fields, { merge = false } = {}) {
    return this.#add('set', ref, `,${encodeSet(fields, merge)}`);
  }

  /** Changes fields of a document that must exist. */
  update(ref, fields) {
    return this.#add('update', ref, `,"fields":${encodeFields(fields)}`);
  }

  /** Removes a document. */
  delete(ref) {
    return this.#add('delete', ref);
  }
}

/** Writes that are collected, then done as one. */
export class Batch extends Writes {
  static {
    opaque(this);
  }

  #db;

  constructor(db) {
    super(db);
    this.#db = db;
  }

  /** Does them all. Durable here when it resolves. */
  async commit() {
    if (this._ops.length > 0) await this.#db.ask('data.batch', `"ops":[${this._ops.join()}]`);
  }
}
