// The photos of a folder that are in no pack, because no pod has read them yet.
//
// Finding them takes a pass over all versions. Its result is cached, and later only the newest
// versions are read. The pass is repeated if those do not explain the number of versions, or if a
// pack is gone: its replacement can lack the entries of files that still exist.

import { cacheSlot } from '../files/cache-slot.ts';
import type { FolderRef } from '../files/contents.ts';
import { findDerived, readPack } from '../files/derived.ts';
import { IS_CURRENT, type Version, countVersions, listPages } from '../files/queries.ts';
import { queryFolder, versionOf, yieldToPage } from '../files/queries.ts';
import { fieldsOf } from '../model/values.js';
import type { Api } from '../types.js';
import { guessDate } from './dates.ts';
import { isMedia } from './photo.ts';

const PAGE_VERSIONS = 100;

/** Repairs the rare case in which late and expired versions cancel each other out. */
const SCAN_AGE_MS_MAX = 7 * 86_400_000;

export type Waiting = { sha256: string; version: string; taken: string };

interface Scan {
  /** How many versions are accounted for. */
  versions: number;
  /** The greatest `from` among them. */
  newestMs: number;
  scannedMs: number;
  /** The packs whose files are not listed. */
  packs: string[];
}

/** 52 bits of a hash, which take a fraction of the memory of its text. */
const shortHash = (sha256: string) => parseInt(sha256.slice(0, 13), 16);

function fromOf({ fields }: Api['Document']) {
  const { from, until } = fieldsOf(fields);
  return until === IS_CURRENT.value && typeof from === 'number' ? from : 0;
}

export class Underived {
  #files = new Map<string, Waiting>();
  #scan?: Scan;
  #saved = '';

  get files() {
    return this.#files.values();
  }

  /** `onChange` reports results while a long update is still running. */
  async update(folder: FolderRef, packs: string[], signal: AbortSignal, onChange: () => void) {
    const versions = await countVersions(folder);
    const slot = await slotOf(folder);
    if (!this.#scan) this.#restore(await slot.read().catch(console.warn));
    const scan = this.#scan;
    const recent = await newestVersions(folder, scan?.newestMs, signal);
    const known = new Set(scan?.packs ?? packs);
    const waiting = [...this.#files.keys(), ...recent.files.map(({ sha256 }) => sha256)];
    const packed = await hashesIn(
      folder,
      waiting.length > 0 ? packs.filter((id) => !known.has(id)) : [],
      signal,
    );
    for (const hash of this.#files.keys())
      if (packed.has(shortHash(hash))) this.#files.delete(hash);
    const unpacked = recent.files.filter(({ sha256 }) => !packed.has(shortHash(sha256)));
    const derived = await findDerived(
      [folder],
      unpacked.map(({ sha256 }) => sha256),
    );
    for (const file of unpacked) if (!derived.has(file.sha256)) add(this.#files, file);
    const present = new Set(packs);
    this.#scan = scan && {
      ...scan,
      ...(scan.packs.some((id) => !present.has(id)) && { scannedMs: 0 }),
      packs,
      versions: scan.versions + recent.count,
      newestMs: recent.newestMs,
    };
    onChange();
    const isUnexplained =
      this.#scan?.versions !== versions && versions === (await countVersions(folder));
    if (isUnexplained || Math.abs(Date.now() - (this.#scan?.scannedMs ?? 0)) > SCAN_AGE_MS_MAX) {
      await this.#rescan(folder, { packs, newestMs: recent.newestMs }, signal);
      onChange();
    }
    const text = JSON.stringify([this.#scan, [...this.#files.values()]]);
    if (text !== this.#saved)
      await slot.write(new TextEncoder().encode(text).buffer).catch(console.warn);
    this.#saved = text;
  }

  #restore(bytes: ArrayBuffer | undefined | void) {
    if (!bytes) return;
    const [scan, files]: [Scan, Waiting[]] = JSON.parse(
      (this.#saved = new TextDecoder().decode(bytes)),
    );
    [this.#scan, this.#files] = [scan, new Map(files.map((it) => [it.sha256, it]))];
  }

  async #rescan(folder: FolderRef, start: Pick<Scan, 'packs' | 'newestMs'>, signal: AbortSignal) {
    const [packed, files] = [
      await hashesIn(folder, start.packs, signal),
      new Map<string, Waiting>(),
    ];
    let versions = 0;
    for await (const documents of listPages(folder, 'versions')) {
      signal.throwIfAborted();
      // The next update reads and counts the newer ones.
      for (const document of documents.filter((it) => fromOf(it) <= start.newestMs)) {
        const file = versionOf(document);
        if (file && isMedia(file.path) && !packed.has(shortHash(file.sha256))) add(files, file);
        versions += 1;
      }
    }
    [this.#scan, this.#files] = [{ ...start, versions, scannedMs: Date.now() }, files];
  }
}

function add(files: Map<string, Waiting>, file: Version) {
  files.set(file.sha256, { sha256: file.sha256, version: file.version, taken: guessDate(file) });
}

/** The secret is the id of a version, which is random and which only the folder's readers know. */
async function slotOf(folder: FolderRef) {
  const [first] = await queryFolder(folder, 'versions', { limit: 1 });
  return cacheSlot(`underived 1 ${folder.space} ${folder.id} ${first?.path}`);
}

async function hashesIn(folder: FolderRef, packs: string[], signal: AbortSignal) {
  const hashes = new Set<number>();
  for (const id of packs) {
    signal.throwIfAborted();
    for (const { sha256 } of await readPack(folder, id)) hashes.add(shortHash(sha256));
    await yieldToPage();
  }
  return hashes;
}

/** The current versions that were written after a time. Without a time, only one page of them. */
async function newestVersions(folder: FolderRef, afterMs: number | undefined, signal: AbortSignal) {
  const found = { files: [] as Version[], count: 0, newestMs: afterMs ?? 0 };
  let last: Api['Document'] | undefined;
  do {
    signal.throwIfAborted();
    const page = await queryFolder(folder, 'versions', {
      where: [IS_CURRENT, { field: 'from', op: '>', value: afterMs ?? 0 }],
      order: [
        { field: 'from', dir: 'desc' },
        { field: '__name__', dir: 'desc' },
      ],
      start: last && { values: [fieldsOf(last.fields).from, last.path], inclusive: false },
      limit: PAGE_VERSIONS,
    });
    found.count += page.length;
    found.newestMs = Math.max(found.newestMs, ...page.map(fromOf));
    found.files.push(
      ...page.flatMap((it) => versionOf(it) ?? []).filter(({ path }) => isMedia(path)),
    );
    last = afterMs === undefined ? undefined : page[PAGE_VERSIONS - 1];
    if (last) await yieldToPage();
  } while (last);
  return found;
}
