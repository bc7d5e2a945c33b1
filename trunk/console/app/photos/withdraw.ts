// Takes copies out of shared albums for good. The user has their originals, so Undo copies again.

import { foldersIn } from '../files/folder.ts';
import { count } from '../model/format.js';
import { listText } from '../share/people.ts';
import { placeOf } from '../share/places.ts';
import type { Backend, Context } from '../types.js';
import { showError } from '../ui/controls.js';
import { type Album, addFiles, albumsIn, lastCopyWarning, membersOf } from './albums.ts';
import { removeMembers } from './albums.ts';
import { type Copy, copyTo, filesOf, findCopies, selectionsOf, spacesOf } from './copies.ts';
import { DetailsIndex, byPlace, changeDetails, deleteDetails } from './details.ts';
import { deletionOf } from './files.ts';
import { describe, libraryOf, locate, resolve } from './library.ts';
import { type Located, arrange } from './photo.ts';

/** Deletes copies so that no member can restore them, and removes them from all albums. */
function withdrawalOf(copies: Copy[]) {
  const albums = new Map<string | undefined, { album: Album; hashes: Set<string> }[]>();
  const remove = async () => {
    for (const group of byPlace(copies)) {
      const { place, space, id: folder } = group[0].folder;
      const before = (await albumsIn(place)).map((album) => ({
        album,
        hashes: new Set(membersOf(album).map(({ sha256 }) => sha256)),
      }));
      if (!albums.has(space)) albums.set(space, before);
      const versions = group.map(({ entry }) => entry.version);
      const { trashed } = await place.backend.call('files.withdraw', { folder, versions });
      for (const { album } of before) await removeMembers(album, group);
      await changeDetails(group, () => ({ caption: '', taken: '', favorite: false }));
      await deleteDetails(group);
      if (trashed.length === 0) continue;
      const text = `Members of ${place.space?.name} can still restore ${listText(trashed)} from Trash`;
      showError(new Error(`${text}, because one of them has changed or restored it.`));
    }
  };
  const undo = async () => {
    for (const group of byPlace(copies)) {
      const { place, space } = group[0].folder;
      const made = await copyAgain(group);
      const now = await albumsIn(place);
      for (const { album, hashes } of albums.get(space) ?? []) {
        const members = made.filter(({ entry }) => hashes.has(entry.sha256));
        const current = now.find(({ id }) => id === album.id);
        if (current) await addFiles(current, members);
      }
    }
  };
  return { remove, undo };
}

/** A copy that equals its original has kept the location, or the original has none. */
async function copyAgain(copies: Copy[]) {
  const library = await libraryOf(copies[0].original.folder.place);
  const made: Copy[] = [];
  for (const isEqual of [true, false]) {
    const some = copies.filter((it) => (it.entry.sha256 === it.original.entry.sha256) === isEqual);
    const originals = await resolve(library.folders, some.map(({ original }) => original.entry));
    for (const selection of selectionsOf(filesOf(arrange(await describe(library, originals))))) {
      // Each of these files was approved before.
      const include = ['private', 'archived', ...(isEqual ? ['locations' as const] : [])] as const;
      made.push(...(await copyTo(copies[0].folder.place, { ...selection, include: [...include] })).copies);
    }
  }
  return made;
}

/** Those of a space's files that are copies of the user's private photos. */
export async function ownCopies(backend: Backend, files: Located[]) {
  if (files.length === 0) return [];
  const hashes = files.map(({ entry }) => entry.sha256);
  const records = (await DetailsIndex.ofShared(backend)).all.flatMap(({ copies }) => copies);
  const wanted = new Set(hashes);
  const originals = await locate(await foldersIn(await placeOf(backend)), 'sha256', [
    ...hashes,
    ...records.filter(({ sha256 }) => wanted.has(sha256)).map(({ of }) => of),
  ]);
  const versions = new Set(files.map(({ folder, entry }) => `${folder.space}/${entry.version}`));
  const { copies } = await findCopies(backend, originals, true);
  return copies.filter(({ folder, entry }) => versions.has(`${folder.space}/${entry.version}`));
}

/** Withdraws the user's own copies among a space's files. The others move to its trash. */
export async function removalOf(backend: Backend, files: Located[]) {
  const own = await ownCopies(backend, files);
  const versions = new Set(own.map(({ entry }) => entry.version));
  const others = files.filter(({ entry }) => !versions.has(entry.version));
  const [withdrawal, deletion] = [withdrawalOf(own), deletionOf(others)];
  const rest = ` Members, and anyone who joins later, can restore ${count(others.length, 'other file')}.`;
  return {
    warning: await lastCopyWarning(backend, others),
    effect:
      own.length > 0
        ? `Your originals stay. Nobody can restore their copies from Trash.${others.length > 0 ? rest : ''}`
        : undefined,
    remove: () => withdrawal.remove().then(deletion.remove),
    undo: () => deletion.undo().then(withdrawal.undo),
  };
}

type Steps = { remove(): Promise<unknown>; undo(): Promise<unknown> };

/** Extends the deletion of private files to their shared copies, and says what happens to those. */
export async function withSharedCopies({ backend }: Context, files: Located[], deletion: Steps) {
  const { copies, unreachable } = await findCopies(backend, files);
  const { spaces } = unreachable.size > 0 ? await backend.call('space.list', {}) : { spaces: [] };
  const removable = copies.filter(({ folder }) => folder.place.writable);
  const fixed = [
    ...spacesOf(copies.filter(({ folder }) => !folder.place.writable)),
    ...[...unreachable].map((id) => spaces.find((it) => it.id === id)?.name ?? 'a space that you left'),
  ];
  const sentences = [
    removable.length > 0 &&
      `This also deletes ${count(removable.length, 'shared copy', 'shared copies')} for everyone in
      ${listText(spacesOf(removable))}, from albums and their links. Only what people have saved
      elsewhere stays with them.`,
    fixed.length > 0 &&
      `A shared copy stays visible to the members of ${listText([...new Set(fixed)])}, because you
      cannot make changes there from this device.`,
  ];
  const withdrawal = withdrawalOf(removable);
  return {
    warning: sentences.filter(Boolean).join(' ') || undefined,
    // The copies go first: without the originals, a second attempt would not find them.
    remove: () => withdrawal.remove().then(() => deletion.remove()),
    undo: () => deletion.undo().then(withdrawal.undo),
  };
}
