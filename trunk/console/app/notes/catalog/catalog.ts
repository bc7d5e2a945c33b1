// An index of all notes, in memory. Recent notes load first, and the rest a page at a time.
// It rescans instead of subscribing: a subscription holds every text, and the changes feed omits
// edits made offline. Between scans, it reads the notes that the end of the log names.

import { findChanged, latestChanges } from '../../model/changes.ts';
import { coalesce } from '../../model/coalesce.ts';
import { fieldsOf } from '../../model/values.js';
import { type Place, fromPlaces } from '../../share/places.ts';
import type { Api, Backend, Context } from '../../types.js';
import { type Address, keyOf } from '../address.ts';
import { Observable } from '../observable.ts';
import { listPairs } from '../sharing/pairs.ts';
import { type Vault, listVaults, vaultOf } from '../vault.ts';
import { type Entry, entryOf } from './entry.ts';
import { LinkIndex } from './links.ts';

const RECENT = 30;
const PAGE = 250;
const REDRAW_MS = 1000;
const LOG_PAUSE_MS = 2000;

/** The pause between scans grows with their cost: 2 s for 500 notes, 80 s for 20,000. */
const PAUSE_MS_PER_NOTE = 4;

export class Catalog extends Observable {
  readonly index = new LinkIndex();
  readonly places = new Map<string | undefined, Place>();
  /** The folders that hold notes, by id. */
  readonly vaults = new Map<string, { name: string; space?: string }>();
  /** Whether every note has been read once. */
  isComplete = false;
  warnings: string[] = [];
  error: unknown;
  #backend: Backend;
  #vaultsBySpace = new Map<string | undefined, Vault[]>();
  /** Tells whether a document has changed since its entry was made. */
  #stamps = new WeakMap<Entry, string>();
  /** By space, the logged changes that the index has. */
  #logged = new Map<string | undefined, Set<string>>();
  #nextScanMs = 0;
  #isFollowing = false;
  /** The last scan, unless data has changed since it began. */
  #scanning?: Promise<void>;

  constructor(backend: Backend) {
    super();
    this.#backend = backend;
  }

  /** The vaults of one place. */
  vaultsIn(space?: string) {
    return this.#vaultsBySpace.get(space) ?? [];
  }

  /** Keeps the index current until `signal` aborts. */
  follow(monitor: Context['monitor'], signal: AbortSignal) {
    const scanLater = coalesce(async () => {
      const pauseMs = Math.max(this.#nextScanMs - Date.now(), 0);
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
      if (!signal.aborted && !this.#scanning) await this.scan();
    });
    const update = coalesce(async () => {
      // The scan reports failures.
      await this.#loadRecent().catch(() => {});
      scanLater();
    });
    const followLog = coalesce(async () => {
      if (signal.aborted || this.index.entries.length * PAUSE_MS_PER_NOTE < LOG_PAUSE_MS) return;
      await fromPlaces(this.#backend, (place) => this.#loadLogged(place)).catch(() => {});
      await new Promise((resolve) => setTimeout(resolve, LOG_PAUSE_MS));
    });
    const changed = () => {
      this.#scanning = undefined;
      update();
      followLog();
    };
    monitor.on('data', signal, changed);
    signal.addEventListener('abort', () => (this.#isFollowing = false));
    this.#isFollowing = true;
    changed();
  }

  /** Records a note that was just read. `null` means that it does not exist. */
  record(address: Address, document: Api['Document'] | null) {
    if (!address.path.startsWith('notes/')) return;
    const old = this.index.stored(address);
    if (document) this.#put(document, address.space);
    else this.index.remove(address);
    if (old !== this.index.stored(address)) this.notify();
  }

  /** Resolves once the index has every change reported so far. */
  async current() {
    await (this.#isFollowing && !this.error && this.#scanning ? this.#scanning : this.scan());
    if (this.error) throw this.error;
  }

  /** Reads all notes. A failure is left in `error`. */
  scan = coalesce(() => (this.#scanning = this.#scanAll()));

  async #scanAll() {
    const unseen = new Map(this.index.allStored.map((entry) => [keyOf(entry), entry]));
    try {
      const { warnings } = await fromPlaces(this.#backend, (it) => this.#scanPlace(it, unseen));
      for (const entry of unseen.values()) this.index.remove(entry);
      Object.assign(this, { warnings, error: undefined, isComplete: true });
      this.#nextScanMs = Date.now() + this.index.entries.length * PAUSE_MS_PER_NOTE;
    } catch (error) {
      this.error = error;
    }
    this.notify();
  }

  async #scanPlace(place: Place, unseen: Map<string, Entry>) {
    const space = place.space?.id;
    this.places.set(space, place);
    const vaults = await listVaults(place.backend);
    this.#vaultsBySpace.set(space, vaults);
    if (!space) this.index.setPairs(await listPairs(place));
    for (const [id, vault] of this.vaults) if (vault.space === space) this.vaults.delete(id);
    for (const { id, name } of vaults) {
      if (!space || !this.vaults.has(id)) this.vaults.set(id, { name, space });
    }
    const isIndexed = (path: string) => place.shows(path) || this.index.isPaired({ path, space });
    let after: string | null | undefined;
    let drawnMs = 0;
    do {
      const page = await place.backend.call('data.ls', { collection: 'notes', limit: PAGE, after });
      for (const document of page.documents?.filter(({ path }) => isIndexed(path)) ?? []) {
        this.#put(document, space);
        unseen.delete(keyOf({ space, path: document.path }));
      }
      after = page.next;
      if (!this.isComplete && Date.now() - drawnMs > REDRAW_MS) {
        drawnMs = Date.now();
        this.notify();
      }
      // The phone's replica can respond without returning to the event loop.
      if (after) await new Promise((resolve) => setTimeout(resolve));
    } while (after);
    return [];
  }

  async #loadRecent() {
    const order = [{ field: 'editedMs', dir: 'desc' as const }];
    const { items } = await fromPlaces(this.#backend, async (place) => {
      this.places.set(place.space?.id, place);
      const request = { collection: 'notes', order, limit: RECENT };
      return (await place.backend.call('data.query', request)).documents;
    });
    for (const item of items) this.record({ path: item.path, space: item.place.space?.id }, item);
  }

  async #loadLogged({ backend, space, shows }: Place) {
    const [changes, known] = [await latestChanges(backend), this.#logged.get(space?.id)];
    const paths = changes.filter(({ key }) => !known?.has(key)).map(({ path }) => path);
    for (const path of new Set(paths.filter((it) => /^notes\/[^/]+$/.test(it) && shows(it)))) {
      this.record({ path, space: space?.id }, await findChanged(backend, path));
    }
    this.#logged.set(space?.id, new Set(changes.map(({ key }) => key)));
    return [];
  }

  #put(document: Api['Document'], space?: string) {
    const { path, updated_ms, version, fields } = document;
    const vaults = this.vaultsIn(space);
    const vault = vaultOf(path, fieldsOf(fields), vaults)?.id;
    const stamp = JSON.stringify([updated_ms, version, JSON.stringify(fields).length, vault]);
    const old = this.index.stored({ path, space });
    if (old && this.#stamps.get(old) === stamp) return;
    const entry = entryOf(document, space, vaults);
    this.#stamps.set(entry, stamp);
    this.index.put(entry);
  }
}
