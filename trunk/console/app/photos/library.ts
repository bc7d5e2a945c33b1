// Finds the photos of the identity and of each space. A space's members can claim any hash or id,
// so no lookup leaves its place.

import { hasContents, hashOf } from '../files/contents.ts';
import { type Derived, findDerived } from '../files/derived.ts';
import { type Folder, foldersIn } from '../files/folder.ts';
import { currentFiles } from '../files/queries.ts';
import { type Place, fromPlaces } from '../share/places.ts';
import type { Backend } from '../types.js';
import { guessDate } from './dates.ts';
import { DetailsIndex, type Reference } from './details.ts';
import { type Located, type Photo, isMedia } from './photo.ts';

export interface Library {
  place: Place;
  folders: Folder[];
  details: DetailsIndex;
}

export async function libraryOf(place: Place): Promise<Library> {
  const [folders, details] = await Promise.all([
    foldersIn(place),
    DetailsIndex.ofMarked(place.backend),
  ]);
  return { place, folders, details };
}

/** The private library comes first. */
export const loadLibraries = (backend: Backend) =>
  fromPlaces(backend, async (place) => [await libraryOf(place)]);

/** The current photos and videos that have one of `values` in a field. */
export async function locate(
  folders: Folder[],
  field: Parameters<typeof currentFiles>[1],
  values: (string | number)[],
) {
  const found: Located[] = [];
  for (const folder of folders) {
    const entries = await currentFiles(folder, field, values);
    found.push(...entries.filter(({ path }) => isMedia(path)).map((entry) => ({ folder, entry })));
  }
  return found;
}

/** A photo that has the contents of a local file. */
export async function findStored(folders: Folder[], file: Blob, signal?: AbortSignal) {
  // Hashing is slow, and most new files have a size of their own.
  const alike = await locate(folders, 'size', [file.size]);
  const hash = alike.length > 0 && (await hashOf(file, signal));
  for (const found of alike.filter(({ entry }) => entry.sha256 === hash)) {
    if (await hasContents(found.folder, found.entry, signal)) return found;
  }
}

/**
 * The files that references name. A deleted photo is omitted. The contents count first, because
 * another file can take a photo's name and with it its id.
 */
export async function resolve(folders: Folder[], references: Reference[]) {
  const found = await locate(
    folders,
    'file',
    references.map(({ file }) => file),
  );
  const byId = Map.groupBy(found, ({ entry }) => entry.file);
  const same = ({ file, sha256 }: Reference) =>
    byId.get(file)?.filter(({ entry }) => entry.sha256 === sha256) ?? [];
  const others = references.filter((it) => same(it).length === 0);
  const equal = await locate(
    folders,
    'sha256',
    others.map(({ sha256 }) => sha256),
  );
  const hashes = new Set(equal.map(({ entry }) => entry.sha256));
  const edited = others.flatMap(({ file, sha256 }) => (hashes.has(sha256) ? [] : byId.get(file)) ?? []);
  return [...new Set([...references.flatMap(same), ...equal, ...edited])];
}

/** What the caller knows about a hash already. */
export type Known = Map<string, { taken: string; derived?: Derived }>;

/** Adds dates, pictures and marks to files of a library. */
export async function describe(library: Library, files: Located[], known: Known = new Map()) {
  // Any other date depends on the file's name or time, which may differ between equal files.
  const isFinal = (derived?: Derived) => derived?.state === 'ok' && derived.dated === 'metadata';
  const hashes = files
    .map(({ entry }) => entry.sha256)
    .filter((it) => !isFinal(known.get(it)?.derived));
  const found = await findDerived(library.folders, hashes);
  return files.map(({ folder, entry }): Photo => {
    const given = known.get(entry.sha256);
    const derived = found.get(entry.sha256) ?? given?.derived;
    const details = library.details.get(entry);
    const taken = details.taken ?? derived?.taken ?? given?.taken ?? guessDate(entry);
    return {
      folder,
      entry,
      derived,
      taken,
      isFavorite: details.favorite,
      isArchived: details.archived,
      copies: details.copies.filter(({ of }) => of === entry.sha256),
    };
  });
}

export const photosOf = async (library: Library, references: Reference[]) =>
  describe(library, await resolve(library.folders, references));
