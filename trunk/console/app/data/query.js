// The state of a paged view of one collection: search, filters, order and position.

/** @import { Api, Backend } from '../types.js' */
import { findDocument } from '../model/documents.js';
import { allowingStale } from '../model/spaces.js';
import { valueAt } from '../model/values.js';

export const PAGE = 50;

/** The most that `data.search` returns. */
const SEARCH_MAX = 1000;

/** Operators whose field the pod adds to the order. */
const RANGES = ['<', '<=', '>', '>=', '!='];

/** @typedef {{ words: string, filters: Api['Filter'][], sort?: Api['OrderBy'] }} Selection */

export class PagedQuery {
  /** @type {Selection} */
  selection = { words: '', filters: [] };
  /** @type {Api['Document'][]} The last document of each earlier page. */
  #ends = [];
  #backend;
  #scope;

  /**
   * @param {Backend} backend
   * @param {{ app: string, collection: string }} scope
   */
  constructor(backend, scope) {
    this.#backend = backend;
    this.#scope = scope;
  }

  /** @param {Partial<Selection>} change */
  select(change) {
    this.selection = { ...this.selection, ...change };
    this.#ends = [];
  }

  /** @param {Page} page */
  after(page) {
    this.#ends = [...this.#ends.slice(0, page.offset / PAGE), ...page.documents.slice(-1)];
  }

  /** @param {Page} page */
  before(page) {
    this.#ends = this.#ends.slice(0, page.offset / PAGE - 1);
  }

  async load() {
    const [selection, offset] = [this.selection, this.#ends.length * PAGE];
    /** @type {string[]} */
    const warnings = [];
    const backend = allowingStale(this.#backend, warnings);
    const found = await (selection.words ? this.#search(backend, offset) : this.#query(backend));
    return { documents: found.slice(0, PAGE), more: found.length > PAGE, offset, selection, warnings };
  }

  /** @param {Backend} backend @param {number} offset */
  async #search(backend, offset) {
    const limit = Math.min(offset + PAGE + 1, SEARCH_MAX);
    const { documents } = await backend.call('data.search', {
      ...this.#scope,
      words: this.selection.words,
      limit,
    });
    const whole = await Promise.all(
      documents.slice(offset).map(({ app, path }) => findDocument(allowingStale(this.#backend), { app, path })),
    );
    return whole.filter((document) => document !== null);
  }

  /** @param {Backend} backend */
  async #query(backend) {
    const { filters, sort } = this.selection;
    const ranged = filters.filter(({ op }) => RANGES.includes(op)).map(({ field }) => field);
    const keys = [...new Set([...(sort ? [sort.field] : []), ...ranged])];
    const order = [...keys, '__name__'].map((field) => ({ field, dir: sort?.dir ?? 'asc' }));
    const end = this.#ends.at(-1);
    const start = end && {
      values: [...keys.map((key) => valueAt(end.fields, key)), end.path],
      inclusive: false,
    };
    return (
      await backend.call('data.query', {
        ...this.#scope,
        where: filters,
        order,
        start,
        limit: PAGE + 1,
      })
    ).documents;
  }
}

/** @typedef {{ documents: Api['Document'][], more: boolean, offset: number, selection: Selection, warnings: string[] }} Page */
