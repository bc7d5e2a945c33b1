// Several writes that happen together or not at all.

import { checkNoField, described, merges } from './arguments.js';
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
    if (!ref?._isOf) throw RhizomeError.invalid(`a reference is needed, as \`db.doc(path)\` gives it, not ${described(ref)}`);
    if (!ref._isOf(this.#db)) throw RhizomeError.invalid(`\`${ref.path}\` is a document of another app`);
  }

  #add(op, ref, rest = '') {
    this._checkOwn(ref);
    this.#ops.push(`{"op":"${op}","path":${JSON.stringify(ref.path)}${rest}}`);
    return this;
  }

  /** Writes a document whole; with `merge`, only the fields that are given. */
  set(ref, fields, options) {
    return this.#add('set', ref, `,${encodeSet(fields, merges(options))}`);
  }

  /** Changes fields of a document that must exist. */
  update(ref, fields) {
    return this.#add('update', ref, `,"fields":${encodeFields(fields)}`);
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
    if (this.#isCommitted) throw RhizomeError.precondition('the batch was committed', 'begin another one: db.batch()');
  }

  /** Does them all, once. Durable here when it resolves. */
  async commit() {
    this.#checkOpen();
    this.#isCommitted = true;
    try {
      if (this._ops.length > 0) await this.#db.ask('data.batch', `"ops":[${this._ops.join()}]`);
    } catch (error) {
      this.#isCommitted = false;
      throw error;
    }
  }
}
