// Server timestamps that an instance wrote and that are not committed yet.
//
// In the replica such a field holds the writer's time at once, like any other timestamp. Which
// fields they are, and what they held before, is kept here: their documents are read just before
// and just after the write.

import { isolated } from '../isolated.js';
import { namesIn, valueIn } from '../order.js';
import { TAGS, decodeFields, parse } from '../values.js';

const SENTINEL = Symbol('server timestamp');

/** Reads as much as is needed to find fields: timestamps become dates, other values stay JSON. */
const SHALLOW = { $map: TAGS.$map, $serverTime: () => SENTINEL, $timestamp: (text) => new Date(text) };

/** Stands in the queue for a write whose documents are being read. */
class Gate {
  isOpen = false;
}

/** The pending server timestamps of one instance. */
export class ServerTimestamps {
  /** By path, a set of `{ names, ms, before }`: the field, its estimate, and the document's earlier fields. */
  #pending = new Map();
  /** Gates, and the actions behind them. */
  #queue = [];
  #get;

  /** `get(path)` reads a document, in order with writes. */
  constructor(get) {
    this.#get = get;
  }

  /** Calls `write`, which stamps `fields`. Returns its result, and what to call once that is committed or refused. */
  track(fields, write) {
    const readAll = () => Promise.all(Array.from(fields.keys(), this.#get));
    const [before, written, after] = [readAll(), write(), readAll()];
    const [gate, added] = [new Gate(), []];
    this.#queue.push(gate);
    const note = ([earlier, docs]) => {
      docs.forEach((doc, at) => doc && added.push(...this.#add(doc, fields.get(doc.path), earlier[at])));
    };
    Promise.all([before, after, written]).then(note, () => {}).then(() => this.#open(gate));
    return { written, release: () => added.forEach((stamp) => this.#remove(stamp)) };
  }

  #add(doc, fields, earlier) {
    const { path, updated_ms: ms } = doc;
    const known = earlier ? this.in(earlier) : [];
    const stamps = fields.map((names) => {
      const replaced = known.find((stamp) => isSameField(stamp.names, names));
      return { path, names, ms, before: replaced?.before ?? earlier?.fields ?? {} };
    });
    if (!this.#pending.has(path)) this.#pending.set(path, new Set());
    for (const stamp of stamps) this.#pending.get(path).add(stamp);
    return stamps;
  }

  #remove(stamp) {
    const stamps = this.#pending.get(stamp.path);
    stamps.delete(stamp);
    if (stamps.size === 0) this.#pending.delete(stamp.path);
  }

  /** Those that a document holds, one for each field: a later write may have replaced them. */
  in({ path, fields }) {
    const stamps = this.#pending.get(path);
    if (!stamps) return [];
    const values = decodeFields(fields, SHALLOW);
    const held = [...stamps].filter(({ names, ms }) => {
      const value = valueIn(values, names);
      return value instanceof Date && value.getTime() === ms;
    });
    return held.filter((stamp) => stamp === held.find(({ names }) => isSameField(names, stamp.names)));
  }

  /** Whether all that were found in a document are still pending. */
  hasAll({ path, stamps }) {
    const pending = this.#pending.get(path);
    return stamps.every((stamp) => pending?.has(stamp));
  }

  /** Calls `action` once those of all earlier writes are known, which mostly is at once. */
  whenKnown(action) {
    if (this.#queue.length === 0) action();
    else this.#queue.push(action);
  }

  /** Waits for the same. */
  known() {
    return new Promise((resolve) => this.whenKnown(resolve));
  }

  #open(gate) {
    gate.isOpen = true;
    while (this.#queue.length > 0 && this.#queue[0].isOpen !== false) {
      const next = this.#queue.shift();
      if (!(next instanceof Gate)) isolated(next);
    }
  }
}

/** Whether two lists of names lead to the same field. */
export const isSameField = (one, other) => JSON.stringify(one) === JSON.stringify(other);

/** By path, the fields that a request stamps. Those of a transaction are never seen pending. */
export function stampedFields(method, members) {
  const stamped = new Map();
  if (!members.includes('"$serverTime"')) return stamped;
  const { reads, ops, ...single } = parse(`{${members}}`);
  if (reads) return stamped;
  for (const { op, path, fields = {} } of ops ?? [single]) {
    const isUpdate = op === 'update' || method === 'data.update';
    const entries = Object.entries(decodeFields(fields, SHALLOW));
    const found = entries.flatMap(([name, value]) => sentinels(value, isUpdate ? namesIn(name) : [name]));
    if (found.length > 0) stamped.set(path, [...(stamped.get(path) ?? []), ...found]);
  }
  return stamped;
}

function sentinels(value, names) {
  if (value === SENTINEL) return [names];
  if (value === null || typeof value !== 'object') return [];
  return Object.entries(value).flatMap(([name, inner]) => sentinels(inner, [...names, name]));
}
