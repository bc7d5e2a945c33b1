// Files in a browser's database. The replica writes and reads them in memory, at once; what it wrote
// goes into the database in transactions, in the same order, and counts once they are durable.
//
//   identity   the genesis and the keys, which a key that never leaves the browser seals; notes; the
//              index; `writer`, who opened the files last and alone may write them; `begun`, once
//              they had bytes
//   names      number of each file, by name
//   parts      bytes of the files, by number and offset; a Blob if a worker wrote the whole file
//   answers    answers to other tabs that may not have arrived, by what was asked; sealed as the keys are
//
// `blocks.js` has two more stores. In a worker, closed files (`file-parts.js`) and the index stay on disk.

import { RhizomeError } from '../error.js';
import { BLOCK_STORES, BlockStore } from './blocks.js';
import { FileParts } from './file-parts.js';
import { Host } from './host.js';
import { IndexFile } from './index-file.js';
import { MemoryDisk } from './memory.js';
import { release } from './release.js';
import { done, ended, rowsOf } from './requests.js';
import { Reserve, isDeletion } from './reserve.js';
import { seal, unseal } from './sealed.js';

export { done };

const VERSION = 3;
const STORES = ['identity', 'names', 'parts', 'answers'];

/** A replica with a larger journal moves to a worker. */
const LARGE_BYTES = 4 << 20;

/** The SDK's worker turns this on. */
export const paging = { isOn: false };

/** Files of more parts are written as one, a moment after they were opened: many small ones take long to read. */
const PARTS_MAX = 64;
const JOINED_AFTER_MS = 1_000;

/** After a deletion or prune, refused writes wait this often and this long for the browser to free the space. */
const COMPACTIONS_MAX = 16;
const COMPACTION_MS = 500;

/** Behind the name of a pod: a line break, so that no app's pod is called the same. */
export const NEXT = '\nnext';

/** Between the name of a pod and the id of one of its spaces. */
export const SPACE = '\nspace ';

/** One database per space. They stay in place when the pod is linked to another identity. */
export function spaceDatabases(pod, onLarge = () => {}) {
  const database = (id) => `rhizome/${pod}${SPACE}${id}`;
  return {
    // Firefox cannot list databases before version 126; it opens an empty one instead.
    has: async (id) => (await indexedDB.databases?.())?.some(({ name }) => name === database(id)) ?? true,
    async open(id) {
      const disk = await BrowserDisk.open(pod + SPACE + id);
      disk.whenLarge.then(onLarge);
      return disk;
    },
    erase: (id) => deleteDatabase(database(id)),
  };
}

/** Deletes a database, its index file and its quota reserve. */
export async function deleteDatabase(name) {
  await done(indexedDB.deleteDatabase(name));
  await IndexFile.delete(name);
  await new Reserve(name).release();
}

/** Chromium counts deleted rows against the quota until it compacts, as it does when a database is deleted. */
async function promptCompaction() {
  const name = 'rhizome-compaction';
  await done(indexedDB.open(name)).then((scratch) => scratch.close(), () => {});
  indexedDB.deleteDatabase(name);
  await new Promise((resolve) => setTimeout(resolve, COMPACTION_MS));
}

const IV_BYTES = 12;

const FILELESS = "Rhizome: this pod's storage lost its files; only data that another device holds can be recovered.";

/** The files of one pod. */
export class BrowserDisk extends Host {
  #name;
  #database;
  #writer = crypto.randomUUID();
  /** Whom the database names as its writer: another one until there is room to name this one. */
  #named;
  /** Why nobody writes here any more, once the browser said so. */
  #gone;
  #isClosed = false;
  #identity;
  /** Whether the files ever had bytes: a pod that nobody wrote to has none either. */
  #isBegun;
  #index;
  #memory = new MemoryDisk();
  #numbers = new Map();
  #lastNumber = 0;
  #answers = new Map();
  /** Changes that no transaction took yet: how they are written, how they are undone, and what some must prepare. */
  #changes = [];
  /** Whether something was written since somebody waited for it. */
  #isNew = false;
  /** Who waits for the changes, and whether a transaction is under way. */
  #waiting = [];
  #isWriting = false;
  /** Pruning closes many segments at once. They are copied one at a time. */
  #joining = Promise.resolve();
  #reserve;
  #compactionsLeft = 0;
  #stores = STORES;
  #parts;
  #noteLarge;

  /** Resolves once the files are too large for a page's memory. */
  whenLarge = new Promise((resolve) => (this.#noteLarge = resolve));

  /** Called when the files may be gone, or another page's. Opening them anew tells. */
  doubted = () => {};

  /**
   * Opens the files of a name, which are made if they are missing. With a `mark`, files that have
   * another one are left to whoever writes them.
   */
  static async open(name, mark) {
    const disk = new BrowserDisk();
    disk.#name = name;
    disk.#reserve = new Reserve(`rhizome/${name}`);
    await disk.#connect();
    try {
      if (mark && mark !== markOf(await disk.note('this'))) throw cleared();
      await disk.#claim();
      await disk.#load();
    } catch (error) {
      disk.close();
      throw error;
    }
    return disk;
  }

  async #connect() {
    this.#database = await this.#upgraded().catch(async (error) => {
      if (!['QuotaExceededError', 'AbortError'].includes(error?.name)) throw error;
      // A full storage opens as it is, so that its user can read and delete.
      const opening = indexedDB.open(`rhizome/${this.#name}`);
      opening.onupgradeneeded = () => opening.transaction.abort();
      return done(opening).catch(() => Promise.reject(error));
    });
    this.#stores = this.#database.objectStoreNames.contains(BLOCK_STORES[0]) ? [...STORES, ...BLOCK_STORES] : STORES;
    // Whoever deletes the site's data need not wait for this page.
    this.#database.onversionchange = ({ newVersion }) => {
      this.#gone = newVersion === null ? cleared() : taken();
      this.close();
      this.doubted();
    };
    // So a browser tells that it deleted the site's data, but also that it dropped the connection.
    this.#database.onclose = () => this.doubted();
  }

  #upgraded() {
    const opening = indexedDB.open(`rhizome/${this.#name}`, VERSION);
    opening.onupgradeneeded = () => {
      const missing = [...STORES, ...BLOCK_STORES].filter((store) => !opening.result.objectStoreNames.contains(store));
      for (const store of missing) opening.result.createObjectStore(store);
    };
    return done(opening);
  }

  /** Version 1 has no Blobs. */
  get #isPaged() {
    return paging.isOn && this.#stores !== STORES;
  }

  get name() {
    return this.#name;
  }

  /** What is read after this nobody else changes any more. */
  async #claim() {
    const [{ identity }, transaction] = transact(this.#database, ['identity'], 'relaxed');
    identity.put(this.#writer, 'writer');
    this.#named = await ended(transaction).then(() => this.#writer, () => this.note('writer'));
  }

  /** Tells these files from those that are made under their name after they were deleted. */
  get mark() {
    return markOf(this.#identity);
  }

  /** The disk for an identity that this one joins. */
  next() {
    return BrowserDisk.open(this.behind);
  }

  /** What that is called. */
  get behind() {
    return `${this.#name}${NEXT}`;
  }

  async #load() {
    let isPast;
    const notes = ['this', 'joined', 'begun'].map((name) => this.note(name));
    [this.#identity, isPast, this.#isBegun] = await Promise.all(notes);
    // Nobody reads the files of an earlier identity once the pod went over to the next.
    if (isPast) return;
    // It is opened while the files are read.
    this.#index = this.#openIndex().catch(() => {});
    const stores = this.#database.transaction(this.#stores);
    const all = (store) => (this.#stores.includes(store) ? rowsOf(stores.objectStore(store)) : undefined);
    const keys = done(stores.objectStore('parts').getAllKeys());
    const [names, answers, info, parts] = await Promise.all([all('names'), all('answers'), all('blockInfo'), keys]);
    if (this.#isBegun && parts.length === 0) console.error(FILELESS);
    const opened = await Promise.all(answers[1].map((sealed) => this.#openAnswer(sealed)));
    each([answers[0], opened], (key, answer) => this.#answers.set(key, answer));
    if (info) this.blocks = this.#blockStore(info[0].map((cid, at) => [cid, info[1][at]]));
    const counts = new Map(names[1].map((number) => [number, 0]));
    for (const [number] of parts) {
      if (!counts.has(number)) throw damaged('a data file is missing from the file list');
      counts.set(number, counts.get(number) + 1);
    }
    each(names, (name, number) => this.#numbers.set(name, number));
    this.#lastNumber = Math.max(0, ...names[1]);
    this.#parts = this.#fileParts();
    // One at a time, so that a journal that does not fit into memory can still move into Blobs.
    for (const [name, number] of this.#numbers) {
      if (await this.#parts.load(name, number)) counts.set(number, 1);
    }
    const many = [...counts.keys()].filter((number) => counts.get(number) > PARTS_MAX);
    if (many.length > 0) setTimeout(() => this.#join(many), JOINED_AFTER_MS);
    if (this.#isPaged) this.indexFile = await IndexFile.open(`rhizome/${this.#name}`, () => this.#dropIndex());
    this.#measure();
  }

  #fileParts() {
    return new FileParts(this.#memory, {
      rows: (number) => rowsOf(this.#database.transaction('parts').objectStore('parts'), partsOf(number)),
      replace: (number, whole) => this.#change(['identity', 'parts'], 'default', (stores) => replace(stores, number, whole)),
      numberOf: (name) => this.#numbers.get(name),
      onReadError: () => this.doubted(),
    }, this.#isPaged);
  }

  #blockStore(info) {
    const read = (cid) => done(this.#database.transaction('blocks').objectStore('blocks').get(cid));
    return new BlockStore({
      enqueue: (write, undo, written) => {
        this.#note(write, undo);
        this.#changes.at(-1).written = written;
      },
      change: async (write) => this.#change(['identity', ...BLOCK_STORES], 'relaxed', write),
      delete: async (write) => this.#change(['identity', ...BLOCK_STORES], 'relaxed', write, true),
      read: async (cid) => this.#reconnecting(() => read(cid)),
    }, info);
  }

  /** A page of the index file is corrupt. The index is rebuilt from the journal. */
  #dropIndex() {
    if (this.#isClosed) return;
    this.#change(['identity'], 'default', ({ identity }) => identity.delete('index')).catch(() => {});
    if (this.indexFile.takeCorruption()) this.lost(damaged('its index is corrupt'));
  }

  /** Returns the size of the files. */
  #measure() {
    const bytes = [...this.#numbers.keys()].reduce((sum, name) => sum + this.#memory.size(name), 0);
    if (bytes > LARGE_BYTES) this.#noteLarge();
    return bytes;
  }

  /**
   * Writes each of these files as one part, in a transaction of its own: where there is no room for that
   * the parts stay as they are, and there may be some for what people write.
   */
  async #join(numbers) {
    for (const number of numbers) {
      // Then memory and database say the same, and later changes come behind this one.
      while (this.#isBusy) await this.settled();
      // It may have been renamed or removed since.
      const [name] = [...this.#numbers].find(([, other]) => other === number) ?? [];
      if (!this.#isClosed && name !== undefined) await this.#parts.store(name, number).catch(() => {});
    }
  }

  /** Rejects if a row is missing. */
  async #openIndex() {
    const head = await this.note('index');
    const chunks = [];
    // Earlier versions stored the whole index in that row.
    for (const key of head.chunks ?? ['index']) {
      const sealed = head.chunks ? await this.note(key) : head;
      chunks.push(await unseal(this.#identity.key, sealed));
      release(sealed);
    }
    return chunks.every(Boolean) ? chunks : undefined;
  }

  /** Earlier versions did not seal them. */
  async #openAnswer(sealed) {
    if (typeof sealed === 'string') return sealed;
    const bytes = this.#identity && (await unseal(this.#identity.key, sealed));
    return bytes && new TextDecoder().decode(bytes);
  }

  async identity() {
    if (!this.#identity) return undefined;
    const { genesis, key, iv, sealed } = this.#identity;
    const keys = await crypto.subtle.decrypt({ name: 'AES-GCM', iv }, key, sealed).catch(() => {
      throw damaged('its keys cannot be decrypted');
    });
    return { genesis, keys: new Uint8Array(keys) };
  }

  async keepIdentity(genesis, keys) {
    const key = await crypto.subtle.generateKey({ name: 'AES-GCM', length: 256 }, false, [
      'encrypt',
      'decrypt',
    ]);
    await this.#storeIdentity({ genesis, key }, keys);
  }

  /** Atomically replaces the key file with another of the same device. */
  replaceKeys(keys) {
    return this.#storeIdentity({ ...this.#identity, mark: this.mark }, keys);
  }

  async #storeIdentity({ key, ...rest }, keys) {
    const before = this.#identity;
    const iv = crypto.getRandomValues(new Uint8Array(IV_BYTES));
    const sealed = await crypto.subtle.encrypt({ name: 'AES-GCM', iv }, key, keys);
    const identity = { ...rest, key, iv, sealed };
    this.#note((stores) => stores.identity.put(identity, 'this'), () => (this.#identity = before));
    this.#identity = identity;
    await this.kept();
  }

  /** A text that was kept under a name. */
  note(name) {
    return done(this.#database.transaction('identity').objectStore('identity').get(name));
  }

  async keepNote(name, text) {
    this.#note((stores) => stores.identity.put(text, name), () => {});
    await this.kept();
  }

  savesIndex = true;

  /** It was read with everything else, and is let go of. */
  async savedIndex() {
    const index = this.#index;
    this.#index = undefined;
    return index;
  }

  /** Uses its own transactions, so that a full quota fails no write. The last one switches over. */
  async saveIndex(nextChunk) {
    const change = (write) => this.#change(['identity'], 'default', ({ identity }) => write(identity));
    const save = ((await this.note('index'))?.chunks?.[0][0] ?? 0) + 1;
    // Array keys sort after all strings.
    const discard = () => change((store) => store.delete(IDBKeyRange.lowerBound([save])));
    const chunks = [];
    // A page may have ended during its save.
    await discard();
    try {
      for (let chunk; (chunk = nextChunk()); ) {
        const [key, sealed] = [[save, chunks.length], await seal(this.#identity.key, chunk)];
        await change((store) => store.put(sealed, key));
        chunks.push(key);
        [chunk, sealed].forEach(release);
      }
      this.indexFile?.flush();
      await change((store) => {
        store.put({ chunks }, 'index');
        store.delete(IDBKeyRange.bound([], [save]));
      });
    } catch (error) {
      await discard();
      throw error;
    }
  }

  /** What another tab was answered, if that was kept. */
  answer(key) {
    return this.#answers.get(key);
  }

  /** Keeps an answer together with what was just written for it; nothing was: asking again does no harm. */
  keepAnswer(key, answer) {
    if (this.#isNew) this.#noteAnswer(key, answer);
  }

  /** Whoever asks again must not have it done twice, also where the pod goes over to another disk. */
  takeAnswers(disk) {
    for (const key of disk.answered()) this.#noteAnswer(key, disk.answer(key));
  }

  /** It names documents, or shows them. */
  #noteAnswer(key, answer) {
    let sealed;
    const prepare = async () => (sealed = await seal(this.#identity.key, new TextEncoder().encode(answer)));
    this.#answers.set(key, answer);
    this.#note((stores) => stores.answers.put(sealed, key), () => this.#answers.delete(key), prepare);
  }

  /** Forgets answers that arrived, or that nobody waits for. It is written with whatever comes next. */
  forgetAnswers(isOver) {
    for (const [key, answer] of this.#answers) {
      if (!isOver(key)) continue;
      this.#answers.delete(key);
      // Nobody waits for it: as something new it would make every question write.
      this.#changes.push({
        write: (stores) => stores.answers.delete(key),
        undo: () => this.#answers.set(key, answer),
      });
    }
  }

  /** What answers are kept of. */
  answered() {
    return [...this.#answers.keys()];
  }

  #note(write, undo, prepare) {
    this.#changes.push({ write, undo, prepare });
    this.#isNew = true;
  }

  noteRequests(requests) {
    if (this.#isNew && this.#changes.length > 0) this.#changes.at(-1).requests = requests;
  }

  create(name) {
    this.#memory.create(name);
    const number = (this.#lastNumber += 1);
    this.#numbers.set(name, number);
    this.#note(
      (stores) => stores.names.put(number, name),
      () => {
        this.#memory.remove(name);
        this.#numbers.delete(name);
      },
    );
  }

  append(name, bytes) {
    const [number, offset] = [this.#number(name), this.#memory.size(name)];
    const change = {
      appendsTo: number,
      offset,
      part: this.#memory.append(name, bytes),
      write: (stores) => change.part && stores.parts.put(change.part, [number, offset]),
      undo: () => this.#memory.truncate(name, offset),
    };
    this.#changes.push(change);
    this.#isNew = true;
    if (this.#isBegun) return;
    this.#isBegun = true;
    this.#note((stores) => stores.identity.put(true, 'begun'), () => (this.#isBegun = false));
  }

  truncate(name, size) {
    if (size === this.#memory.size(name)) {
      // A segment is closed. Chromium stores it best as one value, but that must not fail a write.
      const number = this.#number(name);
      this.#parts.appendAsBlob(name, number, this.#changes.filter(({ appendsTo }) => appendsTo === number));
      setTimeout(() => (this.#joining = this.#joining.then(() => this.#join([number]))));
      return;
    }
    const [number, before] = [this.#number(name), this.#memory.bytes(name)];
    this.#memory.truncate(name, size);
    const kept = before.slice(0, size);
    this.#note(
      (stores) => replace(stores, number, kept),
      () => {
        this.#memory.truncate(name, 0);
        this.#memory.append(name, before);
      },
    );
  }

  remove(name) {
    const [number, before] = [this.#number(name), this.#memory.remove(name)];
    this.#numbers.delete(name);
    this.#note(
      (stores) => {
        stores.names.delete(name);
        stores.parts.delete(partsOf(number));
      },
      () => {
        this.#memory.create(name, before);
        this.#numbers.set(name, number);
      },
    );
    this.#changes.at(-1).removes = number;
  }

  rename(from, to) {
    if (this.#numbers.has(to)) this.remove(to);
    const number = this.#number(from);
    const move = (one, other) => {
      this.#memory.rename(one, other);
      this.#numbers.delete(one);
      this.#numbers.set(other, number);
    };
    move(from, to);
    this.#note(
      (stores) => {
        stores.names.delete(from);
        stores.names.put(number, to);
      },
      () => move(to, from),
    );
  }

  #number(name) {
    this.#memory.size(name); // Throws if there is no such file.
    return this.#numbers.get(name);
  }

  readAt(name, offset, buffer) {
    return this.#memory.readAt(name, offset, buffer);
  }

  size(name) {
    return this.#memory.size(name);
  }

  names() {
    return this.#memory.names();
  }

  sync() {}

  syncFolder() {}

  /** Resolves once what was written since this was asked last is durable. */
  kept() {
    if (!this.#isNew) return Promise.resolve();
    this.#isNew = false;
    return this.#wait();
  }

  get #isBusy() {
    return this.#changes.length > 0 || this.#isWriting;
  }

  flush() {
    return this.#isBusy ? this.#wait() : Promise.resolve();
  }

  settled() {
    if (!this.#isBusy) return Promise.resolve(true);
    return this.#wait().then(
      () => true,
      () => false,
    );
  }

  #wait() {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ resolve, reject });
      this.#write();
    });
  }

  /** One transaction takes all that was written while another was under way. */
  async #write() {
    if (this.#isWriting) return;
    this.#isWriting = true;
    while (this.#waiting.length > 0) {
      const [changes, waiting] = [this.#changes, this.#waiting];
      [this.#changes, this.#waiting] = [[], []];
      try {
        if (changes.length > 0) await this.#commitWithinQuota(changes);
        for (const { written } of changes) written?.();
        for (const { resolve } of waiting) resolve();
      } catch (error) {
        this.#undo(changes, waiting, error);
      }
    }
    this.#isWriting = false;
  }

  /** Pruning and deleting may use the reserve; other writes may not. */
  async #commitWithinQuota(all) {
    const removed = new Set(all.flatMap(({ removes }) => removes ?? []));
    const changes = all.filter(({ appendsTo }) => !removed.has(appendsTo));
    const makeSpace = () => {
      this.#compactionsLeft = COMPACTIONS_MAX;
      return this.#reserve.release();
    };
    if (removed.size > 0) await makeSpace();
    for (let isRetry = false; ; isRetry = true) {
      try {
        await this.#commit(changes);
        break;
      } catch (error) {
        if (error?.name !== 'QuotaExceededError') throw error;
        if (!isRetry && (await BlockStore.evictDownTo(0))) this.#compactionsLeft = COMPACTIONS_MAX;
        if (!isRetry && all.some(({ requests }) => requests?.some(isDeletion))) await makeSpace();
        else if ((this.#compactionsLeft -= 1) >= 0) await promptCompaction();
        else throw error;
      }
    }
    if (removed.size > 0) this.#compactionsLeft = COMPACTIONS_MAX;
    await this.#reserve.fit(this.#measure());
  }

  async #commit(changes) {
    // A transaction would end while it waited for that.
    const preparing = changes.flatMap(({ prepare }) => prepare?.() ?? []);
    if (preparing.length > 0) await Promise.all(preparing);
    const write = (stores) => changes.forEach((change) => change.write(stores));
    // To write twice does no harm.
    await this.#reconnecting(() => this.#change(this.#stores, 'strict', write));
  }

  /** Browsers drop the connections of pages that were out of sight. */
  async #reconnecting(action) {
    try {
      return await action();
    } catch (error) {
      if (this.#gone) throw this.#gone;
      if (this.#isClosed || error instanceof RhizomeError || error?.name === 'QuotaExceededError') throw error;
      await this.#connect();
      return action();
    }
  }

  /**
   * Changes stores, unless another page has opened the files since: then they are that one's.
   * A full storage accepts a transaction only if it `onlyDeletes`, so that one does not name the writer.
   */
  async #change(names, durability, write, onlyDeletes = false) {
    const [stores, transaction] = transact(this.#database, names, durability);
    const last = stores.identity.get('writer');
    let refused;
    last.onsuccess = () => {
      if (![this.#writer, this.#named].includes(last.result)) {
        refused = last.result ? taken() : cleared();
        return transaction.abort();
      }
      if (last.result !== this.#writer && !onlyDeletes) stores.identity.put(this.#writer, 'writer');
      // By itself it would wait until the page has heard of each change.
      transaction.commit();
    };
    write(stores);
    await ended(transaction).catch((error) => {
      if (refused) this.doubted();
      throw refused ?? error;
    });
    if (!onlyDeletes) this.#named = this.#writer;
  }

  /** What was not kept, and all that came behind it, never happened. */
  #undo(changes, waiting, error) {
    for (const { undo } of [...changes, ...this.#changes].reverse()) undo();
    for (const { reject } of [...waiting, ...this.#waiting]) reject(error);
    [this.#changes, this.#waiting] = [[], []];
    this.#parts?.forgetAppends();
    this.lost(error);
  }

  close() {
    this.#isClosed = true;
    this.blocks?.close();
    this.indexFile?.close();
    this.#database.close();
  }
}

const taken = () => RhizomeError.precondition('cannot write: another tab has taken over this pod', 'reload the page');

/** The person did that, or the browser, which had no room. */
export function cleared() {
  const message = "cannot use the pod: this site's data was deleted from the browser";
  const hint = 'reload the page to start with an empty pod, then sign in or link it again';
  return new RhizomeError({ code: 'data-loss', id: 'RZ-0301', message, hint });
}

function damaged(how) {
  const message = `cannot open the pod: its storage is damaged: ${how}`;
  const hint = "clear this site's data to start with an empty pod, then link it again";
  return new RhizomeError({ code: 'data-loss', id: 'RZ-0301', message, hint });
}

/** The IV with which the keys were first encrypted: random, and no secret. */
const markOf = (identity) => identity?.mark ?? String(identity?.iv);

const partsOf = (number) => IDBKeyRange.bound([number, 0], [number, Infinity]);

/** Makes `bytes` all of a file. */
function replace({ parts }, number, bytes) {
  parts.delete(partsOf(number));
  if ((bytes.size ?? bytes.length) > 0) parts.put(bytes, [number, 0]);
}

function each([keys, values], visit) {
  keys.forEach((key, at) => visit(key, values[at]));
}

/** The stores of a new transaction, by name, and itself. */
function transact(database, names, durability) {
  const transaction = database.transaction(names, 'readwrite', { durability });
  return [Object.fromEntries(names.map((name) => [name, transaction.objectStore(name)])), transaction];
}
