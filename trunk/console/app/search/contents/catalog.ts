// The documents of one folder, and where their text is.

import { CHUNK_BYTES } from '../../../../../sdk/js/src/attachments.js';
import { type Derived, type Slice, listPacks, readPack } from '../../files/derived.ts';
import type { Folder } from '../../files/folder.ts';
import { type Version, countVersions, currentFiles, listPages, versionOf } from '../../files/queries.ts';
import type { Api } from '../../types.js';
import { formatOf } from './formats.ts';

export type Reason = Api['UnsearchedReason'];

/** A deletion does not change the number of versions, so a listing also ends after this time. */
const LISTING_MS = 300_000;

/** A file that has text. */
export interface Text {
  folder: Folder;
  file: Version;
  /** The name that `files.read` has for its block. */
  block: string;
  /** The size of that block. */
  blockBytes: number;
  /** Absent for plain text, which is the whole block. */
  slice?: Slice;
  isTruncated: boolean;
}

const FAILURES = { damaged: 'damaged', 'too-large': 'too-large', 'missing-program': 'missing-pdftotext' } as const;

export class Catalog {
  #listing = { versions: -1, listedMs: 0, files: [] as Version[] };
  /** Packs never change. */
  #packs = new Map<string, Derived[]>();

  /** For each document, its text or the reason why it has none. */
  async read(folder: Folder): Promise<(Text | Reason)[]> {
    await Promise.all([this.#listFiles(folder), this.#listPacks(folder)]);
    const [best, sizes] = [new Map<string, Derived>(), new Map<string, number>()];
    for (const entry of [...this.#packs.values()].flat()) {
      const state = best.get(entry.sha256)?.state ?? 'missing-program';
      if (state === 'missing-program' || (state !== 'ok' && entry.state === 'ok')) best.set(entry.sha256, entry);
      if (!entry.text) continue;
      const [part, offset, length] = entry.text;
      sizes.set(`${entry.pack}.${part}`, Math.max(sizes.get(`${entry.pack}.${part}`) ?? 0, offset + length));
    }
    return this.#listing.files.map((file) => {
      const [format, entry] = [formatOf(file.path), best.get(file.sha256)];
      if (format === 'unsupported') return format;
      if (format === 'plain') {
        const blockBytes = Math.min(file.bytes, CHUNK_BYTES);
        return { folder, file, block: file.version, blockBytes, isTruncated: file.bytes > blockBytes };
      }
      if (!entry) return 'pending';
      if (entry.state !== 'ok') return FAILURES[entry.state];
      if (!entry.text) return 'no-text';
      const block = `${entry.pack}.${entry.text[0]}`;
      const blockBytes = Math.min(sizes.get(block) ?? 0, CHUNK_BYTES);
      return { folder, file, block, blockBytes, slice: entry.text, isTruncated: entry.isTruncated };
    });
  }

  /** Returns those of these versions that have ended since they were listed, and forgets them. */
  async dropEnded(folder: Folder, versions: string[]) {
    const ended = new Set(versions);
    for (const { version } of await currentFiles(folder, '__name__', versions)) ended.delete(version);
    this.#listing.files = this.#listing.files.filter(({ version }) => !ended.has(version));
    return ended;
  }

  async #listFiles(folder: Folder) {
    const [versions, listedMs] = [await countVersions(folder), Date.now()];
    if (versions === this.#listing.versions && listedMs - this.#listing.listedMs < LISTING_MS) return;
    const files: Version[] = [];
    for await (const documents of listPages(folder, 'versions')) {
      const current = documents.flatMap((document) => versionOf(document) ?? []);
      files.push(...current.filter(({ path, bytes }) => bytes > 0 && formatOf(path)));
    }
    this.#listing = { versions, listedMs, files };
  }

  async #listPacks(folder: Folder) {
    const packs = new Map<string, Derived[]>();
    for (const { id, kind } of await listPacks(folder)) {
      if (kind === 'text') packs.set(id, this.#packs.get(id) ?? (await readPack(folder, id)));
    }
    this.#packs = packs;
  }
}
