// Reads the dates, thumbnails, previews and texts that pods derive from files, and store in packs.
// Any member of a space can write a pack, so malformed documents and entries are skipped.

import { FILES_APP } from '../model/documents.js';
import { hasCode } from '../model/error.js';
import { baseName } from '../model/format.js';
import { fieldsOf } from '../model/values.js';
import type { Api } from '../types.js';
import type { FolderRef } from './contents.ts';
import { type Selection, inBatches, listPages, queryFolder } from './queries.ts';

export type Slice = [part: number, offset: number, length: number];

export interface Derived {
  folder: FolderRef;
  pack: string;
  sha256: string;
  /** The version that it was derived from, which may have ended. */
  version: string;
  state: 'ok' | 'damaged' | 'too-large' | 'missing-program';
  program?: string;
  taken?: string;
  dated?: 'metadata' | 'name' | 'mtime';
  width?: number;
  height?: number;
  durationMs?: number;
  thumbnail?: Slice;
  preview?: Slice;
  text?: Slice;
  isTruncated: boolean;
}

export type PackSummary = { id: string; kind: string; month: string; count: number };

/** A local time, and then its offset or `Z` if one is known. */
export const TAKEN = /^\d{4}-(0[1-9]|1[0-2])-\d\dT\d\d:\d\d:\d\d(Z|[+-]\d\d:\d\d)?$/;

/** How many hex digits of each hash a pack's `hashes` has. */
export const HASH_DIGITS = 16;

const ENTRIES_MAX = 256;

/** Holds the parts of a few screens of thumbnails, and of the neighbouring previews. */
const CACHE_BYTES_MAX = 8e6;

/** The best comes first. */
const STATES = ['ok', 'damaged', 'too-large', 'missing-program'] as const;
const ORIGINS = ['metadata', 'name', 'mtime'] as const;

const matching = (value: unknown, pattern: RegExp) =>
  typeof value === 'string' && pattern.test(value) ? value : undefined;

const isCount = (value: unknown): value is number =>
  Number.isSafeInteger(value) && Number(value) >= 0;
const countOf = (value: unknown) => (isCount(value) ? value : undefined);

const sliceOf = (value: unknown) =>
  Array.isArray(value) && value.length === 3 && value.every(isCount) ? (value as Slice) : undefined;

/** The valid entries of a document of `derived`. */
export function entriesOf(folder: FolderRef, { path, fields }: Api['Document']): Derived[] {
  const { v, entries } = fieldsOf(fields);
  if (v !== 1 || typeof entries !== 'string') return [];
  let parsed: unknown;
  try {
    parsed = JSON.parse(entries);
  } catch {
    return [];
  }
  const pack = baseName(path);
  return (Array.isArray(parsed) ? parsed.slice(0, ENTRIES_MAX) : []).flatMap((value) => {
    const it = fieldsOf(value);
    const sha256 = matching(it.sha256, /^[0-9a-f]{64}$/);
    const version = matching(it.version, /^[0-9a-f]{32}$/);
    const state = STATES.find((one) => one === it.state);
    if (!sha256 || !version || !state) return [];
    return {
      ...{ folder, pack, sha256, version, state },
      program: matching(it.program, /^[\w-]{1,32}$/),
      taken: matching(it.taken, TAKEN),
      dated: ORIGINS.find((one) => one === it.dated),
      width: countOf(it.width),
      height: countOf(it.height),
      durationMs: countOf(it.duration_ms),
      thumbnail: sliceOf(it.thumbnail),
      preview: sliceOf(it.preview),
      text: sliceOf(it.text),
      isTruncated: it.truncated === true,
    };
  });
}

export async function listPacks(folder: FolderRef) {
  const packs: PackSummary[] = [];
  for await (const documents of listPages(folder, 'packs')) {
    for (const { path, fields } of documents) {
      const { v, kind, month, count } = fieldsOf(fields);
      if (v !== 1 || typeof kind !== 'string' || !isCount(count)) continue;
      const valid = matching(month, /^\d{4}-(0[1-9]|1[0-2])$/) ?? '';
      packs.push({ id: baseName(path), kind, month: valid, count: Math.min(count, ENTRIES_MAX) });
    }
  }
  return packs;
}

/** The entries of a pack. One that was replaced meanwhile has none. */
export async function readPack(folder: FolderRef, id: string) {
  const request = { app: FILES_APP, path: `folders/${folder.id}/derived/${id}` };
  try {
    return entriesOf(folder, (await folder.backend.call('data.get', request)).document);
  } catch (error) {
    if (hasCode(error, 'not-found')) return [];
    throw error;
  }
}

/** Orders the results for one hash. Every reader chooses the same one, and so the same date. */
function compareResults(a: Derived, b: Derived) {
  const origin = ({ dated }: Derived) => ORIGINS.indexOf(dated ?? 'mtime');
  const byState = STATES.indexOf(a.state) - STATES.indexOf(b.state);
  return byState || origin(a) - origin(b) || (a.taken ?? '').localeCompare(b.taken ?? '');
}

/** The best result for each hash that has one. The folders must be in one identity or space. */
export async function findDerived(folders: FolderRef[], hashes: Iterable<string>) {
  const [wanted, best] = [new Set(hashes), new Map<string, Derived>()];
  for (const folder of folders) {
    await inBatches(wanted, async (batch) => {
      const value = batch.map((hash) => hash.slice(0, HASH_DIGITS));
      const selection: Selection = {
        where: [{ field: 'hashes', op: 'array-contains-any', value }],
      };
      const packs = await queryFolder(folder, 'derived', selection);
      for (const entry of packs.flatMap((pack) => entriesOf(folder, pack))) {
        const known = best.get(entry.sha256);
        const isBetter = !known || compareResults(entry, known) < 0;
        if (isBetter && wanted.has(entry.sha256)) best.set(entry.sha256, entry);
      }
      return [];
    });
  }
  return best;
}

type Lookup = { hashes: string[]; found: Promise<Map<string, Derived>> };

const lookups = new Map<string, Lookup>();

/** The best result for one hash. Calls that are made together share their queries. */
export async function derivedOf(folder: FolderRef, sha256: string) {
  const key = `${folder.space}/${folder.id}`;
  let lookup = lookups.get(key);
  if (!lookup) {
    const hashes: string[] = [];
    const found = new Promise((resolve) => setTimeout(resolve)).then(() => {
      lookups.delete(key);
      return findDerived([folder], hashes);
    });
    lookups.set(key, (lookup = { hashes, found }));
  }
  lookup.hashes.push(sha256);
  return (await lookup.found).get(sha256);
}

type Result = 'thumbnail' | 'preview' | 'text';

/** The bytes of a result, or `undefined` if the entry has none. */
export function readResult(derived: Derived, name: Result) {
  return readSlice(derived, name).catch(async (error: unknown) => {
    if (!hasCode(error, 'not-found')) throw error;
    // The pack was merged into another.
    const moved = await derivedOf(derived.folder, derived.sha256);
    if (!moved || moved.pack === derived.pack) throw error;
    return readSlice(moved, name);
  });
}

async function readSlice(derived: Derived, name: Result) {
  const slice = derived[name];
  if (!slice) return undefined;
  const [part, offset, length] = slice;
  const bytes = await readPart(derived.folder, `${derived.pack}.${part}`);
  return offset + length <= bytes.length ? bytes.slice(offset, offset + length) : undefined;
}

type Part = { bytes: Promise<Uint8Array<ArrayBuffer>>; length: number };

/** The least recently used comes first. */
const parts = new Map<string, Part>();

function readPart({ backend, id, space }: FolderRef, version: string) {
  const key = `${space}/${id}/${version}`;
  const fetch = async () => {
    try {
      const bytes = Uint8Array.fromBase64((await backend.call('files.read', { folder: id, version })).data);
      part.length = bytes.length;
      trimParts();
      return bytes;
    } catch (error) {
      parts.delete(key);
      throw error;
    }
  };
  const part: Part = parts.get(key) ?? { bytes: fetch(), length: 0 };
  parts.delete(key);
  parts.set(key, part);
  return part.bytes;
}

function trimParts() {
  let total = [...parts.values()].reduce((sum, { length }) => sum + length, 0);
  for (const [key, { length }] of parts) {
    if (total <= CACHE_BYTES_MAX) return;
    if (length > 0) parts.delete(key);
    total -= length;
  }
}
