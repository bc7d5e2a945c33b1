// The encrypted blocks of attachments, in two object stores of a replica's database: uploads, and a
// bounded cache. `sdk/wasm/src/attachments/store.rs` decides which blocks may be evicted.
//
//   blocks      the bytes, by CID
//   blockInfo   their number and the time of their last use, by CID

import { release } from './release.js';

export const BLOCK_STORES = ['blocks', 'blockInfo'];

/** The limit for all open replicas together. Uploads that no peer has may exceed it. */
export const cacheLimit = { bytes: 500e6 };

/** The cache also takes no more than this share of the site's quota. */
const QUOTA_SHARE = 1 / 4;

/** Eviction goes this far below the limit, so that it is rare. */
const EVICTED_SHARE = 0.1;

/** A small block counts as this size, which bounds the number of entries in memory. */
const WEIGHT_MIN = 32 << 10;

/** Downloads that arrive faster than the disk takes them are not cached. */
const UNWRITTEN_MAX = 32;

const TRIM_AFTER_MS = 1_000;

/** A more recent use is not written. */
const USE_PRECISION_MS = 3_600_000;

/**
 * @typedef {Record<string, IDBObjectStore>} Stores
 * @typedef {[bytes: number, usedMs: number]} Info
 *
 * @typedef {object} Database
 * @property {(write: (stores: Stores) => void, undo: () => void, done: () => void) => void} enqueue
 *   Adds a change to the journal's next transaction.
 * @property {(write: (stores: Stores) => void) => Promise<void>} change Runs a transaction now.
 * @property {Database['change']} delete The same for one that only deletes.
 * @property {(cid: string) => Promise<Uint8Array | undefined>} read
 *
 * @typedef {object} Owner
 * @property {() => string[]} needed The blocks that must stay.
 * @property {() => void} evicted
 * @property {(cid: string, bytes: Uint8Array) => void} loaded
 */

/** @type {Set<BlockStore>} */
const open = new Set();

/** @type {ReturnType<typeof setTimeout> | undefined} */
let trimming;

let quotaBytes = Infinity;

/** @param {Info} info */
const weight = ([bytes]) => Math.max(bytes, WEIGHT_MIN);

export class BlockStore {
  #database;
  #info;
  #weight = 0;
  /** @type {Map<string, Uint8Array>} */
  #unwritten = new Map();
  #loading = Promise.resolve();
  /** @type {Owner | undefined} Without one, nothing is evicted. */
  #owner;
  #isCopying = false;

  /** @param {Database} database @param {Iterable<[string, Info]>} info */
  constructor(database, info) {
    this.#database = database;
    this.#info = new Map(info);
    for (const one of this.#info.values()) this.#weight += weight(one);
  }

  /** @param {Owner} owner */
  attach(owner) {
    this.#owner = owner;
    open.add(this);
  }

  close() {
    this.#owner = undefined;
    open.delete(this);
  }

  /** @param {string} cid */
  has(cid) {
    return this.#info.has(cid);
  }

  /** @param {string} cid @param {Uint8Array} view Valid only during the call. @param {boolean} isUpload */
  put(cid, view, isUpload) {
    if (!isUpload && this.#unwritten.size >= UNWRITTEN_MAX) return;
    const [bytes, before] = [new Uint8Array(view), this.#info.get(cid)];
    /** @type {Info} */
    const info = [bytes.length, Date.now()];
    this.#set(cid, info);
    this.#unwritten.set(cid, bytes);
    /** @param {Stores} stores */
    const write = ({ blocks, blockInfo }) => {
      blocks.put(bytes, cid);
      blockInfo.put(info, cid);
    };
    const finish = () => {
      if (this.#unwritten.get(cid) === bytes) this.#unwritten.delete(cid);
      release(bytes);
      this.trimSoon();
    };
    const undo = () => {
      if (this.#info.get(cid) === info) this.#set(cid, before);
      finish();
    };
    if (isUpload) this.#database.enqueue(write, undo, finish);
    else this.#database.change(write).then(finish, undo);
  }

  /** @param {string} cid */
  load(cid) {
    const load = async () => {
      const bytes = (await this.#read(cid).catch(() => undefined)) ?? new Uint8Array();
      this.#owner?.loaded(cid, bytes);
      release(bytes);
      this.#noteUse(cid);
    };
    this.#loading = this.#loading.then(load).catch((error) => console.error('Rhizome: cannot read an attachment.', error));
  }

  /** @param {string} cid */
  async #read(cid) {
    return this.#unwritten.get(cid)?.slice() ?? this.#database.read(cid);
  }

  /** @param {string} cid */
  #noteUse(cid) {
    const info = this.#info.get(cid);
    if (!info) return;
    const isStale = Math.abs(Date.now() - info[1]) > USE_PRECISION_MS;
    info[1] = Date.now();
    if (isStale) this.#database.change(({ blockInfo }) => blockInfo.put(info, cid)).catch(() => {});
  }

  /**
   * Copies those of `cids` that `from` has, and evicts nothing until `then` has pinned them.
   * @param {BlockStore} from @param {string[]} cids
   * @param {() => Promise<void>} flush @param {() => Promise<void>} then
   */
  async copy(from, cids, flush, then) {
    this.#isCopying = true;
    try {
      for (const cid of cids.filter((cid) => from.has(cid) && !this.has(cid))) {
        const bytes = await from.#read(cid);
        if (bytes) this.put(cid, bytes, true);
        await flush();
      }
      await then();
    } finally {
      this.#isCopying = false;
    }
  }

  /** Deletes all blocks, for a replica whose data has moved to another. */
  clear() {
    return this.#delete([...this.#info.keys()]);
  }

  /** @param {string} cid @param {Info | undefined} info */
  #set(cid, info) {
    const before = this.#info.get(cid);
    this.#weight += (info ? weight(info) : 0) - (before ? weight(before) : 0);
    if (info) this.#info.set(cid, info);
    else this.#info.delete(cid);
  }

  /** @param {string[]} cids */
  async #delete(cids) {
    if (cids.length === 0) return;
    const before = cids.map((cid) => this.#info.get(cid));
    for (const cid of cids) this.#set(cid, undefined);
    this.#owner?.evicted();
    try {
      await this.#database.delete(({ blocks, blockInfo }) => {
        for (const cid of cids) {
          blocks.delete(cid);
          blockInfo.delete(cid);
        }
      });
    } catch (error) {
      cids.forEach((cid, at) => this.has(cid) || this.#set(cid, before[at]));
      throw error;
    }
  }

  #evictable() {
    if (this.#isCopying || !this.#owner) return [];
    const needed = new Set(this.#owner.needed());
    const free = [...this.#info].filter(([cid]) => !needed.has(cid) && !this.#unwritten.has(cid));
    return free.map(([cid, info]) => ({ store: this, cid, info }));
  }

  static #total() {
    return [...open].reduce((sum, store) => sum + store.#weight, 0);
  }

  /** Evicts soon if the cache is over its limit. Call it when blocks may have become evictable. */
  trimSoon() {
    const limit = () => Math.min(cacheLimit.bytes, quotaBytes * QUOTA_SHARE);
    const isQuotaUnknown = quotaBytes === Infinity && BlockStore.#total() > 0;
    if (trimming || (BlockStore.#total() <= limit() && !isQuotaUnknown)) return;
    trimming = setTimeout(async () => {
      const estimate = await navigator.storage?.estimate?.().catch(() => undefined);
      quotaBytes = estimate?.quota ?? Number.MAX_SAFE_INTEGER;
      trimming = undefined;
      if (BlockStore.#total() > limit()) await BlockStore.evictDownTo(limit() * (1 - EVICTED_SHARE));
    }, TRIM_AFTER_MS);
  }

  /**
   * Evicts the least recently used blocks. Resolves with whether there were any.
   * @param {number} bytes
   */
  static async evictDownTo(bytes) {
    try {
      let excess = BlockStore.#total() - bytes;
      const oldest = [...open].flatMap((store) => store.#evictable()).sort((a, b) => a.info[1] - b.info[1]);
      const chosen = oldest.filter(({ info }) => (excess -= weight(info)) + weight(info) > 0);
      await Promise.all([...open].map((store) => store.#delete(chosen.filter((it) => it.store === store).map(({ cid }) => cid))));
      return chosen.length > 0;
    } catch {
      // The storage or the index is failing, which the next write reports.
      return false;
    }
  }
}
