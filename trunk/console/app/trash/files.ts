// The trash of a synced folder, with one item per deletion.
//
// The pod lists deleted files, newest first. Those of one deletion ended at about the same time.

import { parentOf } from '../files/names.ts';
import { hasCode } from '../model/error.js';
import { baseName, count, size } from '../model/format.js';
import type { Backend, Methods } from '../types.js';
import type { Trashed } from './model.ts';

type Folder = Methods['files.create']['answer'];
type Deleted = { path: string; version: string; bytes: number; ms: number; isLost: boolean };

/** A vault's larger Markdown files are not notes. */
const NOTE_BYTES_MAX = 512 * 1024;

/** A screen usually needs one small page, but a large directory must be read to its end. */
const PAGE_FILES = { first: 200, later: 10_000 };

/** A deletion on a disk can take several sync rounds, which are longer if it has many files. */
const ROUND_MS = { small: 2000, large: 10_000 };
const LARGE_FILES = 100;

export async function* deletedFiles(backend: Backend, folder: Folder): AsyncGenerator<Trashed> {
  const maxGapMs = ({ length }: Deleted[]) => ROUND_MS[length < LARGE_FILES ? 'small' : 'large'];
  for await (const burst of runs(read(backend, folder), maxGapMs)) {
    const whole = await describe(backend, folder, burst);
    const isOneRound = burst[0].ms === burst[burst.length - 1].ms;
    if (isOneRound || whole.icon === 'folder' || burst.length >= LARGE_FILES) yield whole;
    else for await (const round of runs(burst, () => 0)) yield describe(backend, folder, round);
  }
}

/** Splits the files wherever the time between two of them exceeds a limit. */
async function* runs(
  files: AsyncIterable<Deleted> | Deleted[],
  maxGapMs: (run: Deleted[]) => number,
) {
  let run: Deleted[] = [];
  for await (const file of files) {
    if ((run.at(-1)?.ms ?? file.ms) - file.ms > maxGapMs(run)) {
      yield run;
      run = [];
    }
    run.push(file);
  }
  if (run.length > 0) yield run;
}

async function* read(backend: Backend, { id: folder, notes }: Folder): AsyncGenerator<Deleted> {
  let after: string | null | undefined;
  do {
    const limit = after ? PAGE_FILES.later : PAGE_FILES.first;
    const page = await backend.call('files.trash', { folder, after, limit });
    const lost = new Set(page.lost);
    for (const { path, version, bytes, until_ms: until } of page.entries) {
      const isMarkdown = path.endsWith('.md') && !/(^|\/)\./.test(path);
      // A vault's notes are listed as documents.
      if (notes && isMarkdown && bytes <= NOTE_BYTES_MAX) continue;
      yield { path, version, bytes, ms: until ?? 0, isLost: lost.has(version) };
    }
    after = page.next;
  } while (after);
}

const place = ({ name }: Folder, path: string) =>
  [name, ...path.split('/').filter(Boolean)].join(' / ');

const fileItem = (
  backend: Backend,
  folder: Folder,
  { path, version, ms, isLost }: Deleted,
): Trashed => ({
  id: `${folder.id} ${version}`,
  icon: 'notes',
  title: baseName(path),
  origin: place(folder, parentOf(path)),
  deletedMs: ms,
  isLost,
  restore: () => backend.call('files.restore', { folder: folder.id, path, version }),
});

async function describe(backend: Backend, folder: Folder, files: Deleted[]): Promise<Trashed> {
  if (files.length === 1) return fileItem(backend, folder, files[0]);
  const [{ ms }, common] = [files[0], commonDirectory(files)];
  const directory = await deletedDirectory(backend, folder, common, ms);
  const [number, bytes] = [
    count(files.length, 'file'),
    files.reduce((sum, it) => sum + it.bytes, 0),
  ];
  const origin = directory ? [place(folder, parentOf(directory)), number] : [place(folder, common)];
  return {
    id: `${folder.id} at ${ms}`,
    icon: directory ? 'folder' : 'files',
    title: directory ? baseName(directory) : number,
    origin: [...origin, size(bytes)].join(' · '),
    deletedMs: ms,
    isLost: files.every(({ isLost }) => isLost),
    restore: () => restoreAll(backend, folder, files, directory),
    parts: () => files.map((file) => fileItem(backend, folder, file)),
  };
}

function commonDirectory(files: Deleted[]) {
  let common = parentOf(files[0].path);
  for (const { path } of files)
    while (common && !path.startsWith(`${common}/`)) common = parentOf(common);
  return common;
}

/** The outermost directory at or above `path` that was gone after the deletion at `ms`. */
async function deletedDirectory(backend: Backend, folder: Folder, path: string, ms: number) {
  let deleted: string | undefined;
  for (; path && !(await exists(backend, folder.id, path, ms)); path = parentOf(path))
    deleted = path;
  return deleted;
}

export const exists = (backend: Backend, folder: string, path: string, atMs?: number) =>
  backend.call('files.stat', { folder, path, at_ms: atMs }).then(
    () => true,
    (error: unknown) => {
      if (hasCode(error, 'not-found')) return false;
      throw error;
    },
  );

async function restoreAll(
  backend: Backend,
  { id: folder, notes }: Folder,
  files: Deleted[],
  directory?: string,
) {
  const intact = files.filter(({ isLost }) => !isLost);
  // One request is faster and includes empty directories, but it would replace newer files, and
  // undo later edits of a vault's notes.
  const isWhole = !notes && intact.length === files.length;
  if (directory && isWhole && !(await exists(backend, folder, directory))) {
    const request = { folder, path: directory, at_ms: files[files.length - 1].ms - 1 };
    await backend.call('files.restore', request).catch((error: unknown) => {
      // The files are younger than their deletion if a device's clock was wrong.
      if (!hasCode(error, 'not-found')) throw error;
    });
    const { entries } = await backend.call('files.trash', {
      folder,
      path: directory,
      limit: PAGE_FILES.later,
    });
    const left = new Set(entries.map(({ version }) => version));
    return restoreEach(
      backend,
      folder,
      intact.filter(({ version }) => left.has(version)),
    );
  }
  await restoreEach(backend, folder, intact);
  const lost = files.length - intact.length;
  if (lost > 0)
    throw new Error(`Restored all but ${count(lost, 'lost file')}, which no device stores.`);
}

async function restoreEach(backend: Backend, folder: string, files: Deleted[]) {
  for (const { path, version } of files)
    await backend.call('files.restore', { folder, path, version });
}
