// Documents that belong together, and which of them an app wants.

import { described, nameOf } from './arguments.js';
import { automaticId } from './automatic-id.js';
import { changesRequest } from './changes.js';
import { Document, DocumentRef } from './document.js';
import { during } from './during.js';
import { RhizomeError } from './error.js';
import { opaque } from './opaque.js';
import { NAME, namesIn, valueIn, wholeOrder } from './order.js';
import { TAGS, decode, encode } from './values.js';

/** Some documents of a collection, in some order. */
export class Query {
  static {
    opaque(this);
  }

  #db;
  #parts;

  constructor(db, path, parts = {}) {
    this.#db = db;
    /** Of which collection. */
    this.path = path;
    this.#parts = parts;
  }

  #with(parts) {
    return new Query(this.#db, this.path, { ...this.#parts, ...parts });
  }

  /** Those whose field compares so: `<`, `<=`, `==`, `!=`, `>`, `>=`, `in`, `not-in`, `array-contains`, … */
  where(field, op, value) {
    return this.#that(during('where', () => condition(field, op, value)), [{ field, op }]);
  }

  /** Those that meet one of several conditions, each `[field, op, value]`. */
  whereAny(...conditions) {
    const tests = conditions.map(([field, op]) => ({ field, op }));
    return this.#that(`{"any":[${conditions.map((one) => during('whereAny', () => condition(...one))).join()}]}`, tests);
  }

  #that(meets, tests) {
    const { where = [], tests: others = [] } = this.#parts;
    return this.#with({ where: [...where, meets], tests: [...others, ...tests] });
  }

  /** By a field; `'desc'` for the largest first. */
  orderBy(field, direction = 'asc') {
    if (!['asc', 'desc'].includes(direction)) {
      throw RhizomeError.invalid(`orderBy(): direction must be 'asc' or 'desc', got ${described(direction)}`);
    }
    return this.#with({ order: [...(this.#parts.order ?? []), { field, dir: direction }] });
  }

  /** At most so many. */
  limit(count) {
    return this.#limit('limit', count, false);
  }

  #limit(name, count, last) {
    const isCount = Number.isSafeInteger(count) && count >= 1;
    if (!isCount) throw RhizomeError.invalid(`${name}(): count must be a positive integer, got ${described(count)}`);
    return this.#with({ limit: count, last });
  }

  /** At most so many, the last ones. */
  limitToLast(count) {
    return this.#limit('limitToLast', count, true);
  }

  /** Those from a document on, or from values of the ordered fields; fewer values are a prefix. */
  startAt(...values) {
    return during('startAt', () => this.#cut('start', values, true));
  }

  /** Those behind them. */
  startAfter(...values) {
    return during('startAfter', () => this.#cut('start', values, false));
  }

  /** Those up to a document or values of the ordered fields. */
  endAt(...values) {
    return during('endAt', () => this.#cut('end', values, true));
  }

  /** Those before them. */
  endBefore(...values) {
    return during('endBefore', () => this.#cut('end', values, false));
  }

  #cut(side, values, inclusive) {
    const [doc] = values;
    // Its place depends on the order, which may be told later.
    if (doc instanceof Document) return this.#with({ [side]: { doc, inclusive } });
    const { order = [] } = this.#parts;
    const isOurs = (value) => value instanceof DocumentRef && value.path.startsWith(`${this.path}/`);
    if (values.some((value, at) => isOurs(value) && order[at]?.field !== NAME)) {
      throw RhizomeError.invalid('the cursor must be a document snapshot, got a reference; pass `await ref.get()`');
    }
    return this.#with({ [side]: cursor(values, inclusive) });
  }

  /** Whether another query asks for the same, of the same pod. */
  isEqual(other) {
    return (
      other instanceof Query &&
      this.#db.isEqual(other.#db) &&
      this.path === other.path &&
      this.#said() === other.#said()
    );
  }

  /** What it asks, or why it cannot be asked: to compare must not fail, where a component renders. */
  #said() {
    try {
      return this.selection();
    } catch (error) {
      return error.message;
    }
  }

  /** What the pod is asked. */
  selection() {
    const { where = [], start, end, limit, last, group } = this.#parts;
    const order = start?.doc || end?.doc ? wholeOrder(this.#parts) : (this.#parts.order ?? []);
    const place = (side) => (side.doc ? cursor(placeOf(side.doc, order), side.inclusive) : side);
    const parts = [`"where":[${where.join()}]`, `"order":${JSON.stringify(order)}`];
    if (start) parts.push(`"start":${place(start)}`);
    if (end) parts.push(`"end":${place(end)}`);
    if (limit !== undefined) parts.push(`"limit":${limit}`);
    if (last) parts.push('"last":true');
    if (group) parts.push('"group":true');
    return parts.join();
  }

  /** Finds them. */
  async get() {
    const asked = `"collection":${JSON.stringify(this.path)},${this.selection()}`;
    const { documents } = await this.#db.ask('data.query', asked);
    return documents.map((told) => new Document(this.#db, told));
  }

  /** Runs it and says how: by which `index`, if any, and how many entries were `scanned` and `matched`. */
  async explain() {
    const asked = `"collection":${JSON.stringify(this.path)},${this.selection()},"explain":true`;
    const { index, scanned, matched } = (await this.#db.ask('data.query', asked)).explain;
    return { index: index ?? undefined, scanned, matched };
  }

  /** How many there are. */
  async count() {
    return this.#number('count');
  }

  /** The sum of a field's numbers. */
  async sum(field) {
    return this.#number({ sum: field });
  }

  /** Their average; `null` if there are none. */
  async average(field) {
    return this.#number({ average: field });
  }

  async #number(wanted) {
    const numbers = `"numbers":[${JSON.stringify(wanted)}]`;
    const asked = `"collection":${JSON.stringify(this.path)},${this.selection()},${numbers}`;
    return decode((await this.#db.ask('data.aggregate', asked)).values[0], TAGS);
  }

  /**
   * Calls `listener` with the result now and after each change of it, or `fail` with an error;
   * returns what ends that.
   */
  watch(listener, fail) {
    // The pod would follow the document of that name.
    if (this.path.split('/').length % 2 === 0) throw RhizomeError.invalid(`watch(): \`${this.path}\` is not a collection path`);
    return this.#db.watch({ path: this.path, selection: this.selection() }, listener, fail);
  }
}

const condition = (field, op, value) =>
  `{"field":${JSON.stringify(field)},"op":${JSON.stringify(op)},"value":${encode(value, field)}}`;

const cursor = (values, inclusive) =>
  `{"values":[${values.map((value) => encode(value, 'cursor')).join()}],"inclusive":${inclusive}}`;

/** A document has its place by its value of every field that orders the result, and its name. */
function placeOf({ ref, data }, order) {
  return order.map(({ field }) => {
    const value = field === NAME ? ref.path : valueIn(data, namesIn(field));
    if (value !== undefined) return value;
    throw RhizomeError.invalid(`invalid query cursor: \`${ref.path}\` has no field \`${field}\`, which the query sorts by`);
  });
}

/** All documents of one path. */
export class Collection extends Query {
  #db;

  constructor(db, path) {
    super(db, path);
    this.#db = db;
  }

  /** One of them, there or not; a new one without an id. An id that is `undefined` is a mistake. */
  doc(...given) {
    const [id, ...more] = given.length > 0 ? given : [automaticId()];
    const name = nameOf('doc(): id', Number.isSafeInteger(id) || typeof id === 'bigint' ? String(id) : id, more);
    const isDocument = this.path.split('/').length % 2 === 0;
    if (isDocument) throw RhizomeError.invalid(`doc(): parent \`${this.path}\` is a document path, not a collection path`);
    return new DocumentRef(this.#db, `${this.path}/${name}`);
  }

  /** A page of the documents that changed after a cursor, in commit order. */
  async changes(options) {
    const page = await this.#db.ask('data.changes', during('changes', () => changesRequest(this.path, options)));
    const change = ({ path, document }) => ({ ref: new DocumentRef(this.#db, path), doc: document ? new Document(this.#db, document) : undefined });
    return { ...page, changes: page.changes.map(change) };
  }

  /** Writes a new document. */
  async add(fields, options) {
    const ref = this.doc();
    await ref._set('add', fields, false, options);
    return ref;
  }
}
