// Random cases: writes and queries in the form that the local API takes, so that a case that fails
// can be sent to a pod as it is printed.

import { Random } from './random.mjs';
import * as words from './vocabulary.mjs';

/** Every document: all collections have one of two names. */
const EVERYTHING = ['notes', 'lists'].map((collection) => ({
  query: { collection, group: true, where: [], order: [] },
}));

/** The case of a seed: steps, each of which writes, asks, or begins to listen. */
export function generate(seed) {
  return new Generator(new Random(seed)).case();
}

class Generator {
  /** Paths that were set, to be written again. */
  #paths = [];
  /** Values that were written, by the name of their field, to be asked for. */
  #values = new Map();

  constructor(random) {
    this.random = random;
    this.home = random.pick(words.COLLECTIONS);
    // One added to -0 is a whole double too, so a case has either increments or -0.
    this.increments = random.chance(0.8);
    this.doubles = this.increments ? words.DOUBLES : words.DOUBLES_AND_NEGATIVE_ZERO;
  }

  case() {
    const { random } = this;
    const steps = [{ write: random.list(4, 10, () => this.document()) }];
    const questions = random.list(2, 6, () => this.question());
    for (let round = random.between(0, 2); round >= 0; round -= 1) {
      steps.push(...random.list(0, 3, () => ({ write: random.list(1, 4, () => this.write()) })));
      steps.push(...structuredClone([...EVERYTHING, ...questions]));
    }
    // Where the indexes exist before the first write, writes must keep them right.
    const indexed = random.chance(0.5);
    for (const listen of random.list(1, 3, () => this.target())) {
      steps.splice(random.between(0, 2), 0, { listen });
    }
    return { indexed, steps };
  }

  /** What is listened to: a document, any query, or one in whose result much moves. */
  target() {
    const { random } = this;
    if (random.chance(0.15)) return { path: random.pick(this.#paths) };
    if (random.chance(0.5)) return this.selection();
    const window = random.chance(0.6) && { limit: random.between(1, 4), last: random.chance(0.4) };
    return { collection: this.home, group: false, where: [], order: [this.order()], ...window };
  }

  collection() {
    return this.random.chance(0.8) ? this.home : this.random.pick(words.COLLECTIONS);
  }

  path() {
    return `${this.collection()}/${this.random.pick(words.IDS)}`;
  }

  /** A document with most of the fields that are asked for. */
  document() {
    const path = this.path();
    this.#paths.push(path);
    const one = (name) => [name, this.remember(name, this.valueOf(name))];
    const names = [...new Set(words.NAMES)].filter(() => this.random.chance(0.8));
    return { op: 'set', path, fields: Object.fromEntries(names.map(one)), merge: false };
  }

  remember(name, value) {
    const inner = Object.entries(value?.constructor === Object ? value : {});
    for (const [key, one] of inner) this.remember(`${name}.${key}`, one);
    this.#values.set(name, [...(this.#values.get(name) ?? []), value]);
    return value;
  }

  /** A value that a field may well have. */
  likely(field) {
    const written = this.#values.get(field.replaceAll('`', ''));
    return written && this.random.chance(0.8) ? this.random.pick(written) : this.value(1);
  }

  /** A value as the field of this name mostly has. */
  valueOf(name) {
    const { random } = this;
    if (name === 'vector') return random.pick(words.VECTORS);
    if (name === 'm' && random.chance(0.7)) return this.map(0);
    if (name === 'tags' && random.chance(0.7)) return random.list(0, 4, () => this.element(1));
    return this.value(0);
  }

  map(depth) {
    const one = () => [this.random.pick(words.INNER_NAMES), this.value(depth + 1)];
    return Object.fromEntries(this.random.list(0, 3, one));
  }

  fieldPath() {
    return this.random.pick(this.random.chance(0.85) ? words.PATHS : words.RARE_PATHS);
  }

  write() {
    const { random } = this;
    const path = random.chance(0.97) ? random.pick(this.#paths) : this.path();
    const kind = random.next();
    if (kind < 0.3) return this.document();
    if (kind < 0.4) return { op: 'set', path, fields: this.fields(0.05, 0), merge: false };
    if (kind < 0.7) return { op: 'set', path, fields: this.fields(0.3, 0.15), merge: true };
    if (kind < 0.93) return { op: 'update', path, fields: this.changes() };
    return { op: 'delete', path };
  }

  fields(operations, deletions) {
    const one = () => {
      const name = this.random.pick(words.NAMES);
      return [name, name === 'vector' ? this.valueOf(name) : this.data(0, operations, deletions)];
    };
    return Object.fromEntries(this.random.list(0, 5, one));
  }

  /** Changes of fields, none of which lies inside another. */
  changes() {
    const changes = {};
    for (const path of this.random.list(1, 3, () => this.fieldPath())) {
      const holds = (outer, inner) => `${inner}.`.startsWith(`${outer}.`);
      const overlaps = (other) => holds(other, path) || holds(path, other);
      if (!Object.keys(changes).some(overlaps)) changes[path] = this.change(path);
    }
    return changes;
  }

  change(path) {
    if (this.random.chance(0.15)) return { $delete: true };
    return path === 'vector' ? this.valueOf(path) : this.data(0, 0.4, 0.01);
  }

  /** A value, in which operations stand with the probabilities given. */
  data(depth, operations, deletions) {
    const { random } = this;
    if (random.chance(deletions)) return { $delete: true };
    if (random.chance(operations)) return this.operation();
    if (depth > 2 || random.chance(0.8)) return this.value(depth);
    const one = () => [random.pick(words.INNER_NAMES), this.data(depth + 1, operations, deletions)];
    return Object.fromEntries(random.list(0, 3, one));
  }

  operation() {
    const { random } = this;
    const numeric = this.increments ? ['$increment', '$increment'] : [];
    const kind = random.pick([...numeric, '$minimum', '$maximum', '$array', '$array']);
    if (kind !== '$array') return { [kind]: random.pick(words.ADDED) };
    const elements = random.list(1, 3, () => this.element(1));
    return { [random.pick(['$arrayUnion', '$arrayRemove'])]: elements };
  }

  value(depth) {
    const { random } = this;
    const kind = random.next();
    if (kind < 0.35) return random.pick(words.WHOLE);
    if (kind < 0.45) return random.pick(this.doubles);
    if (kind < 0.6) return random.pick(words.TEXTS);
    if (kind < 0.7) return random.pick([null, null, true, false]);
    if (kind < 0.8) return random.pick(words.ODD);
    if (depth > 2) return random.pick(words.TEXTS);
    if (kind < 0.93) return random.list(0, 4, () => this.element(depth + 1));
    return this.map(depth);
  }

  /** A value that may stand in an array; seldom one that may not. */
  element(depth) {
    if (this.random.chance(0.05)) return this.random.pick(words.VECTORS);
    const value = this.value(depth);
    return Array.isArray(value) && !this.random.chance(0.02) ? value.length : value;
  }

  question() {
    const { random } = this;
    const selection = this.selection();
    if (!random.chance(0.15)) return { query: selection };
    const field = () => random.pick(['n', 'k', 'm.n']);
    const numbers = [{ sum: field() }, { average: field() }];
    // Whether a limit counts documents without the field cannot be asked offline.
    const { limit, last, ...all } = selection;
    const asked = random.pick([['count'], numbers, ['count', ...numbers]]);
    return { aggregate: { ...all, numbers: asked } };
  }

  selection() {
    const { random } = this;
    const group = random.chance(0.2);
    const collection = group ? random.pick(['notes', 'lists']) : this.collection();
    const where = random.list(0, random.pick([1, 1, 2, 3]), () => this.condition(group, 0));
    const order = random.list(0, random.pick([1, 1, 2]), () => this.order());
    if (random.chance(0.1)) order.push({ field: '__name__', dir: random.pick(['asc', 'desc']) });
    const selection = { collection, group, where, order };
    for (const end of ['start', 'end']) {
      if (order.length > 0 && random.chance(0.2)) selection[end] = this.cursor(group, order);
    }
    if (random.chance(0.3)) selection.limit = random.pick([1, 2, 3, 5, 0]);
    if (selection.limit !== undefined) selection.last = random.chance(0.4);
    return selection;
  }

  order() {
    return { field: this.fieldPath(), dir: this.random.pick(['asc', 'asc', 'desc']) };
  }

  cursor(group, order) {
    const { random } = this;
    const value = ({ field }) => (field === '__name__' ? this.name(group) : this.likely(field));
    const values = order.slice(0, random.between(1, order.length)).map(value);
    if (random.chance(0.02)) values.push(1);
    return { values, inclusive: random.chance(0.5) };
  }

  /** What the name of a document is compared with: an id, or in a group a whole path. */
  name(group) {
    return group ? this.path() : this.random.pick(words.COMPARED_IDS);
  }

  condition(group, depth) {
    const { random } = this;
    if (depth < 2 && random.chance(0.15)) {
      const inner = random.list(1, 3, () => this.condition(group, depth + 1));
      return { [random.pick(['any', 'any', 'all'])]: inner };
    }
    if (random.chance(0.08)) return this.nameCondition(group);
    const [field, kind] = [this.fieldPath(), random.next()];
    if (kind < 0.65) return this.comparison(field);
    if (kind < 0.75) return { field: 'tags', op: 'array-contains', value: this.element(1) };
    const op = random.pick(words.LISTS);
    const one = () => (op === 'array-contains-any' ? this.element(1) : this.likely(field));
    return { field, op, value: random.list(random.chance(0.02) ? 0 : 1, 4, one) };
  }

  comparison(field) {
    const [op, value] = [this.random.pick(words.COMPARISONS), this.likely(field)];
    // Null and NaN are neither more nor less than anything: seldom worth a question.
    const odd = value === null || value.$double === 'NaN';
    return { field, op: odd && !this.random.chance(0.02) ? '==' : op, value };
  }

  nameCondition(group) {
    const { random } = this;
    const op = random.pick([...words.COMPARISONS, 'in', 'not-in']);
    const value = op.endsWith('in') ? random.list(1, 3, () => this.name(group)) : this.name(group);
    return { field: '__name__', op, value };
  }
}
