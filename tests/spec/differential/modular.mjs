// What the local API says, in the words of a module with Firestore's names: of Firestore's own client
// or of ours.
//
// Whole numbers and doubles are one type in JavaScript, so 1 and 1.0 cannot be told apart here.

import { namesOf, number } from './values.mjs';

/** Speaks to one instance of one module. */
export class Modular {
  #db;
  #module;
  #tags;

  constructor(module, db) {
    [this.#module, this.#db] = [module, db];
    this.#tags = {
      $increment: module.increment,
      $minimum: module.minimum,
      $maximum: module.maximum,
      $arrayUnion: (elements) => module.arrayUnion(...elements),
      $arrayRemove: (elements) => module.arrayRemove(...elements),
      $delete: () => module.deleteField(),
      $double: (name) => Number(name),
      $timestamp: (text) => timestamp(module, text),
      $bytes: (text) => module.Bytes.fromBase64String(text),
      $geo: ([latitude, longitude]) => new module.GeoPoint(latitude, longitude),
      $vector: (items) => module.vector(items),
      $map: (map) => map,
      $reference: (path) => module.doc(db, path),
    };
  }

  /** A value or an operation. */
  value(json) {
    if (Array.isArray(json)) return json.map((item) => this.value(item));
    if (json === null || typeof json !== 'object') return json;
    const entries = Object.entries(json).map(([name, inner]) => [name, this.value(inner)]);
    const [tag, operand] = entries.length === 1 ? entries[0] : [];
    const read = Object.hasOwn(this.#tags, tag) && this.#tags[tag];
    return read ? read(operand) : Object.fromEntries(entries);
  }

  /** The JSON of a value that the module returned. */
  json(value) {
    const { Bytes, DocumentReference, GeoPoint, Timestamp, VectorValue } = this.#module;
    if (typeof value === 'number') return number(value);
    if (value === null || typeof value !== 'object') return value;
    if (Array.isArray(value)) return value.map((item) => this.json(item));
    if (value instanceof Timestamp) return { $timestamp: timestampText(value) };
    if (value instanceof Bytes) return { $bytes: value.toBase64() };
    if (value instanceof GeoPoint) return { $geo: [value.latitude, value.longitude].map(number) };
    if (value instanceof VectorValue) return { $vector: value.toArray().map(number) };
    if (value instanceof DocumentReference) return { $reference: value.path };
    return this.fields(value);
  }

  /** The JSON of the fields of a document, which unlike a value is never a tag. */
  fields(data) {
    return Object.fromEntries(Object.entries(data).map(([name, value]) => [name, this.json(value)]));
  }

  /** A document that exists. */
  document(snapshot) {
    return { path: snapshot.ref.path, fields: this.fields(snapshot.data()) };
  }

  /** Listens to the document at a `path`, or to a query; returns what ends that. */
  listen(target, hear, fail) {
    const { doc, onSnapshot } = this.#module;
    const ofDocument = (one) => hear({ documents: one.exists() ? [this.document(one)] : [] });
    if (target.path) return onSnapshot(doc(this.#db, target.path), ofDocument, fail);
    const change = ({ type, doc: one, oldIndex, newIndex }) => ({ type, oldIndex, newIndex, ...this.document(one) });
    const ofQuery = (result) => {
      hear({ documents: result.docs.map((one) => this.document(one)), changes: result.docChanges().map(change) });
    };
    return onSnapshot(this.query(target), ofQuery, fail);
  }

  /** A path of a field, whose odd names stand in backticks. */
  #fieldPath(text) {
    if (text === '__name__') return this.#module.documentId();
    return new this.#module.FieldPath(...namesOf(text));
  }

  /** Adds one write to a batch. */
  add(batch, { op, path, fields, merge }) {
    const reference = this.#module.doc(this.#db, path);
    if (op === 'delete') return batch.delete(reference);
    const plain = () => Object.entries(fields).map(([name, json]) => [name, this.value(json)]);
    if (op === 'set') return batch.set(reference, Object.fromEntries(plain()), { merge });
    const changes = plain().flatMap(([at, value]) => [this.#fieldPath(at), value]);
    return changes.length > 0 ? batch.update(reference, ...changes) : batch;
  }

  /** A query. */
  query({ collection, group, where, order, start, end, limit, last }) {
    const module = this.#module;
    const scope = group ? module.collectionGroup : module.collection;
    const filters = (where ?? []).map((condition) => this.#filter(condition));
    const parts = filters.length > 1 ? [module.and(...filters)] : filters;
    for (const { field, dir } of order ?? []) parts.push(module.orderBy(this.#fieldPath(field), dir));
    const values = (cursor) => this.value(cursor.values);
    const { startAt, startAfter, endAt, endBefore } = module;
    if (start) parts.push((start.inclusive ? startAt : startAfter)(...values(start)));
    if (end) parts.push((end.inclusive ? endAt : endBefore)(...values(end)));
    if (limit !== undefined) parts.push((last ? module.limitToLast : module.limit)(limit));
    return module.query(scope(this.#db, collection), ...parts);
  }

  #filter({ all, any, field, op, value }) {
    if (all) return this.#module.and(...all.map((inner) => this.#filter(inner)));
    if (any) return this.#module.or(...any.map((inner) => this.#filter(inner)));
    return this.#module.where(this.#fieldPath(field), op, this.value(value));
  }

  /** Numbers about the documents of a query, by their place. */
  numbers(asked) {
    const { average, count, sum } = this.#module;
    const one = (number) => {
      if (number === 'count') return count();
      return number.sum ? sum(this.#fieldPath(number.sum)) : average(this.#fieldPath(number.average));
    };
    return Object.fromEntries(asked.map((number, at) => [at, one(number)]));
  }
}

function timestamp({ Timestamp }, text) {
  const [, whole, fraction = ''] = /^(.*?)(?:\.(\d+))?Z$/.exec(text);
  return new Timestamp(Date.parse(`${whole}Z`) / 1000, Number(fraction.padEnd(9, '0')));
}

function timestampText({ seconds, nanoseconds }) {
  const whole = new Date(seconds * 1000).toISOString().slice(0, 19);
  const fraction = String(nanoseconds).padStart(9, '0').replace(/0+$/, '');
  return fraction ? `${whole}.${fraction}Z` : `${whole}Z`;
}
