// Queries on the documents of a folder, for what the `files` methods cannot look up.
// See docs/format/files.md.

import { FILES_APP } from '../model/documents.js';
import { baseName } from '../model/format.js';
import { fieldsOf } from '../model/values.js';
import type { Api, Methods } from '../types.js';
import type { Entry, FolderRef } from './contents.ts';

export type Selection = Omit<Methods['data.query']['request'], 'collection'>;

/** A current version of a regular file, with the id that survives edits and renames. */
export type Version = Entry & { file: string };

type Collection = 'versions' | 'packs' | 'derived';

export const IS_CURRENT = { field: 'until', op: '==', value: Number.MAX_SAFE_INTEGER } as const;

/** The most values of `in` and `array-contains-any`. */
const VALUES_MAX = 30;

/** Bounds the memory that one response takes on a phone. */
const PAGE_DOCUMENTS = 500;

const pathOf = ({ id }: FolderRef, collection: Collection) => `folders/${id}/${collection}`;

/** Lets the page draw: the phone's replica can respond without returning to the event loop. */
export const yieldToPage = () => new Promise((resolve) => setTimeout(resolve));

export async function queryFolder(folder: FolderRef, collection: Collection, selection: Selection) {
  const request = { ...selection, app: FILES_APP, collection: pathOf(folder, collection) };
  return (await folder.backend.call('data.query', request)).documents;
}

/** All documents of a collection, by id. */
export async function* listPages(folder: FolderRef, collection: Collection) {
  const request = { app: FILES_APP, collection: pathOf(folder, collection), limit: PAGE_DOCUMENTS };
  let after: string | null | undefined;
  do {
    const page = await folder.backend.call('data.ls', { ...request, after });
    yield page.documents;
    after = page.next;
    if (after) await yieldToPage();
  } while (after);
}

/** The number of current and ended versions. */
export async function countVersions(folder: FolderRef) {
  let after: string | null | undefined;
  do {
    const page = await folder.backend.call('data.ls', { app: FILES_APP, after });
    const found = page.collections.find(({ path }) => path === pathOf(folder, 'versions'));
    if (found) return found.documents;
    after = page.next;
  } while (after);
  return 0;
}

/** Calls `query` with as many distinct values at a time as one filter takes. */
export async function inBatches<V, T>(values: Iterable<V>, query: (batch: V[]) => Promise<T[]>) {
  const [all, found] = [[...new Set(values)], [] as T[]];
  for (let start = 0; start < all.length; start += VALUES_MAX) {
    found.push(...(await query(all.slice(start, start + VALUES_MAX))));
  }
  return found;
}

/** `undefined` unless the document is a valid, current version of a regular file. */
export function versionOf({ path: id, fields }: Api['Document']): Version | undefined {
  const { v, kind, until, file, path, sha256, size, mtime, from, device } = fieldsOf(fields);
  if (v !== 1 || kind !== 'file' || until !== IS_CURRENT.value) return undefined;
  if (typeof file !== 'string' || !/^[0-9a-f]{32}$/.test(file)) return undefined;
  if (typeof path !== 'string' || path.split('/').some((it) => /^\.{0,2}$/.test(it)))
    return undefined;
  if (typeof sha256 !== 'string' || typeof size !== 'number') return undefined;
  return {
    ...{ kind, file, path, sha256, version: baseName(id), bytes: size },
    ...{ parents: [], executable: false, device: typeof device === 'string' ? device : '' },
    mtime_ms: typeof mtime === 'number' ? mtime : 0,
    from_ms: typeof from === 'number' ? from : 0,
  };
}

/** The current files that have one of `values` in a field. `__name__` is the version id. */
export function currentFiles(
  folder: FolderRef,
  field: '__name__' | 'file' | 'sha256' | 'size',
  values: Iterable<string | number>,
) {
  return inBatches(values, async (value) => {
    const found = await queryFolder(folder, 'versions', { where: [{ field, op: 'in', value }] });
    return found.flatMap((document) => versionOf(document) ?? []);
  });
}
