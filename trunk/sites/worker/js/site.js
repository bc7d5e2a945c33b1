// A site's newest verified root, and access to its blocks.

/** @import { Bytes } from './encoding.js' */
/** @import { SignedRoot } from './ipns.js' */
/** @import { Mirror } from './mirrors.js' */
import { isOlder, verifyRecord } from './ipns.js';
import { Mirrors } from './mirrors.js';
import { BlockCache, loadState, saveState, warn } from './storage.js';

/**
 * @typedef {object} SiteState
 * @property {SignedRoot} [signed] kept after removal, for its sequence number
 * @property {Mirror[]} mirrors
 * @property {'current' | 'refused' | 'removed'} status the outcome of the origin's last response
 */

/** How long an open page uses a root before the origin is asked again. */
const REFRESH_INTERVAL_MS = 60_000;
const REFRESH_TIMEOUT_MS = 10_000;

export class Site {
  /** @type {Promise<SiteState>} */
  #state;
  #refreshedMs = 0;
  #isRefreshing = false;
  #cache = new BlockCache();
  #mirrors;

  /** @type {Map<string, Promise<Bytes>>} */
  #loading = new Map();

  /**
   * @param {string} origin
   * @param {string | null} name the IPNS name, unless the origin is trusted to supply it
   */
  constructor(origin, name) {
    this.origin = origin;
    this.name = name;
    this.key = `site/${name ?? ''}`;
    this.#mirrors = new Mirrors(origin);
    this.#state = loadState(this.key).then((stored) => stored ?? { mirrors: [], status: 'current' });
  }

  /** Makes the next call of `state` ask the origin. */
  invalidate() {
    this.#refreshedMs = 0;
  }

  /** Returns the last known state if the origin is unreachable. */
  state() {
    if (!this.#isRefreshing && Math.abs(Date.now() - this.#refreshedMs) >= REFRESH_INTERVAL_MS) {
      [this.#isRefreshing, this.#refreshedMs] = [true, Date.now()];
      this.#state = this.#state.then(async (known) => {
        const state = (await this.#refresh(known).catch(warn)) ?? known;
        if (JSON.stringify(state) !== JSON.stringify(known)) await saveState(this.key, state);
        this.#isRefreshing = false;
        return state;
      });
    }
    return this.#state;
  }

  /** @type {(cid: string, urls: string[]) => Promise<Bytes>} */
  block(cid, urls) {
    const loading = this.#loading.get(cid) ?? this.#load(cid, urls).finally(() => this.#loading.delete(cid));
    this.#loading.set(cid, loading);
    return loading;
  }

  /** @type {(cid: string, urls: string[]) => Promise<Bytes>} */
  async #load(cid, urls) {
    const cached = await this.#cache.get(cid).catch(warn);
    if (cached) return cached;
    const bytes = await this.#mirrors.fetch(cid, urls);
    if ((await this.#state).status === 'removed') throw new Error('the site was removed');
    await this.#cache.put(cid, bytes).catch(warn);
    return bytes;
  }

  /** @type {(known: SiteState) => Promise<SiteState>} */
  async #refresh(known) {
    const signal = AbortSignal.timeout(REFRESH_TIMEOUT_MS);
    const response = await fetch(`${this.origin}/_rhizome/site.json`, { cache: 'no-store', signal });
    if ([404, 410, 451].includes(response.status)) {
      await this.#cache.clear().catch(warn);
      return { ...known, status: 'removed' };
    }
    if (!response.ok) throw new Error(`the origin responded with status ${response.status}`);
    const { v: version, name, record, mirrors } = await response.json();
    if (version !== 1 || !Array.isArray(mirrors)) throw new Error('unsupported site.json');
    const bytes = Uint8Array.fromBase64(record);
    const signed = await verifyRecord(this.name ?? name, bytes).catch(warn);
    if (signed && !(known.signed && isOlder(signed, known.signed))) return { signed, mirrors, status: 'current' };
    if (signed) warn(`refused root ${signed.root}: it is older than one seen before`);
    return { ...known, mirrors, status: 'refused' };
  }
}
