// Writing documents, one by one or several as one.

import { opaque } from '../opaque.js';
import { writtenChanges, writtenFields } from './data.js';
import { FirestoreError, invalid } from './error.js';
import { fieldText } from './paths.js';
import { asCollection, asDocument, doc } from './references.js';

/** The members of a write that puts fields into a document. */
export function setting(ref, data, options = {}, by = 'setDoc') {
  const { converter, firestore, path } = asDocument(ref);
  const named = options.merge ? undefined : options.mergeFields;
  const merge = named ? [...new Set(named.map(fieldText))] : Boolean(options.merge);
  // A converter may tell a merge by how many arguments there are.
  const fields = converter ? converter.toFirestore(data, ...(merge ? [options] : [])) : data;
  const text = writtenFields(firestore, fields, { by, path, isMerged: Boolean(merge), named });
  return `"path":${JSON.stringify(path)},"fields":${text},"merge":${JSON.stringify(merge)}`;
}

/** The members of a write that changes fields of a document; nothing if there are none to change. */
export function updating(ref, changes, by = 'updateDoc') {
  const { firestore, path } = asDocument(ref);
  const fields = writtenChanges(firestore, changes, { by, path });
  return fields === '{}' ? undefined : `"path":${JSON.stringify(path)},"fields":${fields}`;
}

const deleting = (ref) => `"path":${JSON.stringify(asDocument(ref).path)}`;

export function setDoc(ref, data, options) {
  return asDocument(ref).firestore._write('data.set', setting(ref, data, options), [ref.path]);
}

export function updateDoc(ref, ...changes) {
  const members = updating(ref, changes);
  if (members) return ref.firestore._write('data.update', members, [ref.path]);
  // Nobody minds that nothing changes, but that there is no document.
  return ref.firestore._ask('data.get', `"path":${JSON.stringify(ref.path)}`).then(() => {});
}

export function deleteDoc(ref) {
  return asDocument(ref).firestore._write('data.delete', deleting(ref), [ref.path]);
}

export function addDoc(collection, data) {
  const ref = doc(asCollection(collection));
  return collection.firestore._write('data.set', setting(ref, data, {}, 'addDoc'), [ref.path]).then(() => ref);
}

/** Collects writes that happen together or not at all. */
export class Writes {
  _ops = [];
  _paths = new Set();

  constructor(firestore) {
    this._firestore = firestore;
  }

  _checkOwn(ref) {
    if (asDocument(ref).firestore === this._firestore) return;
    throw invalid('Provided document reference is from a different Firestore instance.');
  }

  _add(op, ref, members) {
    this._checkOwn(ref);
    this._ops.push(`{"op":"${op}",${members}}`);
    this._paths.add(ref.path);
    return this;
  }

  set(ref, data, options) {
    return this._add('set', ref, setting(ref, data, options, `${this.constructor.name}.set`));
  }

  update(ref, ...changes) {
    const members = updating(ref, changes, `${this.constructor.name}.update`);
    return members ? this._add('update', ref, members) : this;
  }

  delete(ref) {
    return this._add('delete', ref, deleting(ref));
  }
}

/** Writes that one event holds: there is no limit of 500. */
export class WriteBatch extends Writes {
  static {
    opaque(this);
  }

  #isCommitted = false;

  _add(op, ref, members) {
    this.#checkOpen();
    return super._add(op, ref, members);
  }

  commit() {
    this.#checkOpen();
    this.#isCommitted = true;
    if (this._ops.length === 0) return Promise.resolve();
    return this._firestore._write('data.batch', `"ops":[${this._ops.join()}]`, this._paths);
  }

  #checkOpen() {
    if (!this.#isCommitted) return;
    const message = 'A write batch can no longer be used after commit() has been called.';
    throw new FirestoreError('failed-precondition', message);
  }
}

export const writeBatch = (db) => new WriteBatch(db._living);
