// Albums: the documents of `photo-albums`. A shared album is one in a space, whose photos are
// copies in that space.

import { foldersIn } from '../files/folder.ts';
import { newId } from '../model/documents.js';
import { baseName, count } from '../model/format.js';
import { fieldPath, fieldsOf } from '../model/values.js';
import type { Approval, Omitted } from '../share/copy-files.ts';
import { type Place, fromPlaces, placeOf } from '../share/places.ts';
import type { Backend, Fields } from '../types.js';
import { SHARED_FOLDER, type Selection, copyTo, inboxOf } from './copies.ts';
import { type Reference, textOf } from './details.ts';
import { locate, resolve } from './library.ts';
import { type Located, type Photo, uniqueFiles, withMotion } from './photo.ts';

const ALBUMS = 'photo-albums';

/** An album continues in another document beyond this size. */
const PART_BYTES_MAX = 192 << 10;

type Part = { path: string; folder: string; photos: Fields };

export interface Album {
  id: string;
  title: string;
  description: string;
  place: Place;
  parts: Part[];
  /** The private album that a shared one was made from. It is hidden while that is shared. */
  original?: Album;
}

export async function loadAlbums(backend: Backend) {
  const { items, warnings } = await fromPlaces(backend, albumsIn);
  const originals = new Map(items.filter(({ place }) => !place.space).map((it) => [it.id, it]));
  const shared = items
    .filter(({ place }) => place.space)
    .map((it) => ({ ...it, original: originals.get(it.id) }));
  for (const { id } of shared) originals.delete(id);
  const albums: Album[] = [...originals.values(), ...shared];
  return { albums, warnings };
}

export async function albumsIn(place: Place) {
  const { documents } = await place.backend.call('data.query', { collection: ALBUMS });
  const albums = new Map<string, Album>();
  for (const { path, fields } of documents) {
    const { v, title, description, folder, photos, continues } = fieldsOf(fields);
    if (v !== 1) continue;
    const id = baseName(textOf(continues) || path);
    const album = albums.get(id) ?? { id, title: '', description: '', place, parts: [] };
    // The first document sorts first, and its texts count.
    album.title ||= textOf(title);
    album.description ||= textOf(description);
    album.parts.push({ path, folder: textOf(folder), photos: fieldsOf(photos) });
    albums.set(id, album);
  }
  return [...albums.values()].map((it) => ({ ...it, title: it.title || 'Untitled album' }));
}

export const membersOf = ({ parts }: Album): Reference[] =>
  parts
    .flatMap(({ photos }) => Object.entries(photos))
    .map(([file, reference]) => ({ file, sha256: textOf(fieldsOf(reference).sha256) }));

type NewAlbum = { title: string; description?: string; id?: string };

export async function createAlbum(
  place: Place,
  { title, description = '', id = newId() }: NewAlbum,
) {
  const [path, { id: folder }] = [`${ALBUMS}/${id}`, await inboxOf(place)];
  const fields = { v: 1, folder, title, ...(description && { description }) };
  await place.backend.call('data.set', { path, fields, merge: true });
  const album: Album = { id, title, description, place, parts: [{ path, folder, photos: {} }] };
  return album;
}

export async function renameAlbum(album: Album, title: string, description: string) {
  const fields = { v: 1, title, description: description || { $delete: true } };
  await album.place.backend.call('data.set', {
    path: `${ALBUMS}/${album.id}`,
    fields,
    merge: true,
  });
  if (album.original) await renameAlbum(album.original, title, description);
}

/** Adds files of the album's own place. Additions on other devices merge with these. */
export async function addFiles(album: Album, files: Located[]) {
  const known = new Set(membersOf(album).map(({ sha256 }) => sha256));
  const added = new Map<Part, Fields>();
  let part = album.parts[album.parts.length - 1];
  let bytes = JSON.stringify(part.photos).length;
  for (const { folder, entry } of uniqueFiles(files).filter((it) => !known.has(it.entry.sha256))) {
    const reference = {
      path: entry.path,
      sha256: entry.sha256,
      ...(folder.id !== part.folder && { folder: folder.id }),
    };
    const size = new Blob([entry.file, JSON.stringify(reference)]).size;
    if ((bytes += size) > PART_BYTES_MAX) {
      part = {
        path: `${ALBUMS}/${album.id}-${album.parts.length + 1}`,
        folder: part.folder,
        photos: {},
      };
      album.parts.push(part);
      bytes = size;
    }
    added.set(part, Object.assign(added.get(part) ?? {}, { [entry.file]: reference }));
  }
  for (const [{ path, folder, photos: stored }, photos] of added) {
    const first = `${ALBUMS}/${album.id}`;
    const fields = {
      v: 1,
      folder,
      photos,
      ...(path !== first && { title: album.title, continues: first }),
    };
    await album.place.backend.call('data.set', { path, fields, merge: true });
    Object.assign(stored, photos);
  }
}

/**
 * Adds photos of any place. `approved` has those of other places. Returns the files that stayed
 * behind. Repeating an interrupted call resumes it.
 */
export async function addPhotos(
  album: Album,
  photos: Photo[],
  approved: Selection<Approval>[],
  onProgress: (done: number) => void,
) {
  const omitted: Omitted[] = [];
  const isOwn = ({ folder }: Photo) => folder.space === album.place.space?.id;
  await addFiles(album, withMotion(photos.filter(isOwn)));
  for (const selection of approved) {
    const result = await copyTo(album.place, selection, onProgress);
    await addFiles(album, result.copies);
    omitted.push(...result.omitted);
  }
  if (album.original)
    await addFiles(album.original, withMotion(photos.filter(({ folder }) => !folder.space)));
  return omitted;
}

/** Removes members by id and by hash, and returns a function that adds them again. */
export async function removeMembers(album: Album, files: Located[]): Promise<() => Promise<void>> {
  const names = new Set(files.flatMap(({ entry }) => [entry.file, entry.sha256]));
  const { backend } = album.place;
  const removed: { path: string; fields: Fields }[] = [];
  for (const { path, photos } of album.parts) {
    const members = Object.entries(photos).filter(
      ([file, it]) => names.has(file) || names.has(textOf(fieldsOf(it).sha256)),
    );
    if (members.length === 0) continue;
    const fields = Object.fromEntries(
      members.map(([file]) => [`photos.${fieldPath(file)}`, { $delete: true }]),
    );
    await backend.call('data.update', { path, fields });
    removed.push({ path, fields: { photos: Object.fromEntries(members) } });
  }
  return async () => {
    for (const request of removed) await backend.call('data.set', { ...request, merge: true });
  };
}

/** The copies that only this shared album needs, among all its members or among `files`. */
export async function unneededCopies(album: Album, files?: Located[]) {
  const folders = album.place.space ? await foldersIn(album.place) : [];
  const inbox = folders.filter(({ name }) => name === SHARED_FOLDER);
  const others = (await albumsIn(album.place)).filter(({ id }) => id !== album.id);
  const needed = new Set(others.flatMap(membersOf).flatMap(({ file, sha256 }) => [file, sha256]));
  const members = await resolve(inbox, files?.map(({ entry }) => entry) ?? membersOf(album));
  const unneeded = members
    .map(({ entry }) => entry)
    .filter((it) => !needed.has(it.file) && !needed.has(it.sha256));
  return locate(
    inbox,
    'sha256',
    unneeded.map(({ sha256 }) => sha256),
  );
}

/** A photo that a member uploaded to a shared album has no original elsewhere. */
export async function lastCopyWarning(backend: Backend, copies: Located[]) {
  const hashes = new Set(copies.map(({ entry }) => entry.sha256));
  const originals = await locate(await foldersIn(await placeOf(backend)), 'sha256', [...hashes]);
  for (const { entry } of originals) hashes.delete(entry.sha256);
  if (hashes.size === 0) return undefined;
  return `This may delete the only copy of ${count(hashes.size, 'file')} that you do not have in your own folders.`;
}
