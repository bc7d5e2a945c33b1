// Copies files into a space, one part at a time. Repeating a copy resumes it.

import { type Entry, listEntries } from '../files/contents.ts';
import { hasCode } from '../model/error.js';
import { baseName } from '../model/format.js';
import type { Backend } from '../types.js';

/** The folder in a space for files that are shared one at a time. */
export const SINGLE_FILES = 'Shared files';

export interface FileSelection {
  folder: string;
  /** The folder in the space. */
  target: string;
  files: { entry: Entry; path: string }[];
  /** Hidden files and symbolic links, which a space does not sync. */
  omitted: number;
  /** Whether the folder also holds notes, which are not among its files. */
  hasNotes: boolean;
}

/** Whether a file has a format in which cameras store GPS positions. */
export const mayHaveLocation = (name: string) =>
  /\.(jpe?g|jxl|hei[cf]|avif|png|webp|tiff?|dng|cr[23]|nef|arw|raf|orf|rw2|mp4|m4v|mov|3gp)$/i.test(
    name,
  );

export async function selectFiles(backend: Backend, folder: string, path = '') {
  const { folders } = await backend.call('files.folders', {});
  const info = folders.find(({ id, name }) => folder === id || folder === name);
  const top = path ? await backend.call('files.stat', { folder, path }) : undefined;
  const isFile = top !== undefined && top.kind !== 'directory';
  const all = (isFile ? [top] : await listEntries({ backend, id: folder }, path, true))
    .filter(({ kind }) => kind !== 'directory')
    .map((entry) => ({
      entry,
      path: isFile ? baseName(path) : entry.path.slice(path ? path.length + 1 : 0),
    }));
  const files = all.filter((one) => one.entry.kind === 'file' && !/(^|\/)\./.test(one.path));
  const target = isFile ? SINGLE_FILES : baseName(path) || (info?.name ?? folder);
  const hasNotes = !isFile && Boolean(info?.notes);
  return { folder: info?.id ?? folder, target, files, omitted: all.length - files.length, hasNotes };
}

/** Never replaces a file: different contents under a name in use get another name. */
export async function copyFile(
  from: Backend,
  to: Backend,
  { folder, target }: FileSelection,
  { entry, path: wanted }: FileSelection['files'][number],
) {
  let path = wanted;
  for (let number = 2; ; number++) {
    const existing = await to.call('files.stat', { folder: target, path }).catch(ifMissing);
    if (!existing) break;
    if (existing.sha256 === entry.sha256) return;
    path = wanted.replace(/(\.[^./]+)?$/, ` ${number}$1`);
  }
  const read = (offset: number) =>
    from.call('files.read', { folder, version: entry.version, offset });
  const parts: string[] = [];
  let { data, next } = await read(0);
  while (next) {
    parts.push((await to.call('files.upload', { folder: target, data })).part);
    ({ data, next } = await read(next));
  }
  await to.call('files.put', { folder: target, path, parts, data, mtime_ms: entry.mtime_ms });
}

function ifMissing(error: unknown) {
  if (hasCode(error, 'not-found')) return undefined;
  throw error;
}
