// The copies of photos in shared albums. Removing its location gives a copy another hash, so the
// original's private details name it. See docs/format/photos.md.

import { listEntries } from '../files/contents.ts';
import { type Folder, foldersIn } from '../files/folder.ts';
import { joinPath } from '../files/names.ts';
import { baseName } from '../model/format.js';
import { ITEMS_PER_REQUEST, copyItems } from '../share/copy-files.ts';
import type { Approval, Omitted, Part } from '../share/copy-files.ts';
import { type Place, listPlaces } from '../share/places.ts';
import type { Backend } from '../types.js';
import { guessDate, monthOf } from './dates.ts';
import { type Change, DetailsIndex, byPlace, changeDetails, recordCopies } from './details.ts';
import { locate } from './library.ts';
import type { Located, Photo } from './photo.ts';

/** The folders that get new photos. */
export const [PRIVATE_FOLDER, SHARED_FOLDER] = ['Photos', 'Shared albums'];

/** The most files that a source names. */
const SOURCE_FILES_MAX = 2000;

export interface Copy extends Located {
  original: Located;
}

/** Files of one place, and the source that lists them. */
export type Selection<T> = T & { files: Photo[] };

/** The folder for new photos in a place. It is created if necessary. */
export async function inboxOf(place: Place): Promise<Folder> {
  const { backend, space } = place;
  const name = space ? SHARED_FOLDER : PRIVATE_FOLDER;
  const found = (await foldersIn(place)).find((it) => it.name === name);
  return (
    found ?? { ...(await backend.call('files.create', { name })), backend, place, space: space?.id }
  );
}

/** Each member has a directory, so that two cameras' files with one name never form a Live Photo. */
export function directoryIn({ space }: Place, month: string) {
  const member = space?.members
    .find(({ me }) => me)
    ?.name.replace(/[\p{C}/\\]|^[.@]+/gu, '')
    .trim();
  return joinPath(member || 'Uploads', month);
}

export const sourceOf = (files: Located[]): Part => ({
  backend: files[0].folder.backend,
  source: {
    kind: 'files',
    files: files.map(({ folder, entry }) => ({ folder: folder.id, file: entry.file })),
  },
});

/** They are of equal size, because a source of one file would include it even if it is private. */
export function selectionsOf(files: Photo[]): Selection<Part>[] {
  return byPlace(files).flatMap((group) => {
    const parts = Math.ceil(group.length / SOURCE_FILES_MAX);
    return Array.from({ length: parts }, (_, part) => {
      const some = group.filter((_, at) => at % parts === part);
      return { ...sourceOf(some), files: some };
    });
  });
}

/** The date of a Live Photo's video is that of its picture, so that both go to one directory. */
export const filesOf = (photos: Photo[]) =>
  photos.flatMap((it) => (it.motion ? [it, { ...it.motion, taken: it.taken }] : it));

/**
 * Copies files of one place to another, with their captions and dates and no other details. It
 * reuses the copies that the place has, so repeating it resumes it.
 */
export async function copyTo(
  place: Place,
  { files, ...approval }: Selection<Approval>,
  onProgress?: (done: number) => void,
) {
  const [inbox, folders] = [await inboxOf(place), await foldersIn(place)];
  const details = await DetailsIndex.of(approval.backend, files.map((it) => it.entry));
  const items = files.map(({ entry, taken }) => ({
    sha256: entry.sha256,
    to: joinPath(directoryIn(place, monthOf(taken)), baseName(entry.path)),
  }));
  const equal = await locate(folders, 'sha256', items.map((it) => it.sha256));
  const present = new Map(equal.map((it) => [it.entry.sha256, it]));
  const [copies, omitted] = [[] as Copy[], [] as Omitted[]];
  const missing = [...files.keys()].filter((at) => {
    const found = present.get(items[at].sha256);
    if (found) copies.push({ ...found, original: files[at] });
    return !found;
  });
  const to = { space: place.space?.id, folder: inbox.id };
  // Each batch is recorded at once, so that an interruption leaves few copies without a record.
  for (let start = 0; start < missing.length; start += ITEMS_PER_REQUEST) {
    onProgress?.(start);
    const batch = missing.slice(start, start + ITEMS_PER_REQUEST);
    const results = await copyItems(approval, to, batch.map((at) => items[at]));
    const stored = await locate([inbox], '__name__', results.flatMap((it) => it.entry?.version ?? []));
    const made = batch.flatMap((at, index) => {
      const [{ entry, refused }, original] = [results[index], files[at]];
      const copy = stored.find((it) => it.entry.version === entry?.version);
      if (refused) omitted.push({ path: baseName(original.entry.path), reason: refused });
      return copy ? { ...copy, original } : [];
    });
    await recordCopies(made.filter(({ folder, original }) => folder.space && !original.folder.space));
    const existing = await DetailsIndex.of(place.backend, made.map((it) => it.entry));
    const fresh = made.filter(({ entry }) => !existing.get(entry).caption && !existing.get(entry).taken);
    await changeDetails(fresh, ({ entry, original: { entry: from, taken } }) => {
      const { caption } = details.get(from);
      return { ...(caption && { caption }), ...(taken !== guessDate(entry) && { taken }) };
    });
    copies.push(...made);
  }
  return { copies, omitted };
}

/**
 * The user's own copies of private files. `unreachable` has the spaces that got copies, and that
 * this device cannot read. With `isExact`, the copies of a file's earlier contents do not count.
 */
export async function findCopies(backend: Backend, files: Located[], isExact = false) {
  const originals = files.filter(({ folder }) => !folder.space);
  const [copies, unreachable] = [new Map<string, Copy>(), new Set<string>()];
  if (originals.length === 0) return { copies: [], unreachable };
  const details = await DetailsIndex.of(backend, originals.map((it) => it.entry));
  const records = originals.flatMap((original) =>
    details
      .get(original.entry)
      .copies.filter(({ of }) => !isExact || of === original.entry.sha256)
      .map((record) => ({ ...record, original })),
  );
  for (const { space } of records) unreachable.add(space);
  for (const place of (await listPlaces(backend)).places) {
    if (!place.space) continue;
    const { id } = place.space;
    unreachable.delete(id);
    const inbox = (await foldersIn(place)).filter(({ name }) => name === SHARED_FOLDER);
    const recorded = new Map(records.filter((it) => it.space === id).map((it) => [it.sha256, it.original]));
    const equal = new Map(originals.map((it) => [it.entry.sha256, it]));
    for (const found of await locate(inbox, 'sha256', [...recorded.keys(), ...equal.keys()])) {
      const { sha256, path, version } = found.entry;
      // Another member may have shared the same photo. Version 0.2.0 wrote no records.
      const isOwn = path.startsWith(`${directoryIn(place, '')}/`);
      const original = recorded.get(sha256) ?? (isOwn ? equal.get(sha256) : undefined);
      if (original) copies.set(`${id}/${version}`, { ...found, original });
    }
  }
  return { copies: [...copies.values()], unreachable };
}

/** The photos at or below a private path that may have copies. It reads only what is shared. */
export async function sharedBelow(folder: Folder, path: string) {
  if (folder.space) return [];
  const recorded = (await DetailsIndex.ofShared(folder.backend)).all;
  const hashes = recorded.flatMap(({ copies }) => copies.map(({ of }) => of));
  for (const place of (await listPlaces(folder.backend)).places.filter(({ space }) => space)) {
    const inbox = (await foldersIn(place)).find(({ name }) => name === SHARED_FOLDER);
    for (const { sha256 } of inbox ? await listEntries(inbox, '', true) : []) hashes.push(sha256);
  }
  const found = [
    ...(await locate([folder], 'sha256', hashes)),
    ...(await locate([folder], 'file', recorded.map(({ file }) => file))),
  ];
  return found.filter(({ entry }) => !path || `${entry.path}/`.startsWith(`${path}/`));
}

/** The names of the spaces that hold these copies. */
export const spacesOf = (copies: Located[]) =>
  byPlace(copies).map(([{ folder }]) => folder.place.space?.name ?? '');

/** Changes captions or dates, also those of the copies in shared albums. */
export async function correct<T extends Photo>(
  backend: Backend,
  files: T[],
  changeOf: (file: T) => Pick<Change, 'caption' | 'taken'>,
) {
  await changeDetails(files, changeOf);
  const { copies } = await findCopies(backend, files, true);
  const writable = copies.filter(({ folder }) => folder.place.writable);
  await changeDetails(writable, ({ original }) => {
    const change = changeOf(original as T);
    // The copy may have no date of its own to return to.
    return change.taken === '' ? { ...change, taken: (original as T).derived?.taken } : change;
  });
}
