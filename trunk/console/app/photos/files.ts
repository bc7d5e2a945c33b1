// Downloads, deletes and uploads the files of photos.

import { zip } from '../../../../sdk/js/src/account/zip.js';
import { READ_BYTES_MAX, openFile, readChunk } from '../files/contents.ts';
import { type Folder, foldersIn } from '../files/folder.ts';
import { numbered } from '../files/names.ts';
import { upload } from '../files/upload.tsx';
import { baseName, count, size } from '../model/format.js';
import type { Place } from '../share/places.ts';
import { undoableDeletion } from '../trash/undo.ts';
import type { Context } from '../types.js';
import { showError } from '../ui/controls.js';
import { type Picked, saveFile } from '../ui/files.js';
import { type Album, addFiles } from './albums.ts';
import { directoryIn, inboxOf } from './copies.ts';
import { monthOf } from './dates.ts';
import { byPlace } from './details.ts';
import { findStored, locate } from './library.ts';
import { type Located, isMedia } from './photo.ts';

/** Saves one file as it is, and several as a ZIP archive. */
export async function download(files: Located[], onProgress: (done: number) => void) {
  if (files.length === 1)
    return saveFile(baseName(files[0].entry.path), await openFile(files[0].folder, files[0].entry));
  if (files.reduce((sum, { entry }) => sum + entry.bytes, 0) > READ_BYTES_MAX) {
    throw new Error(`Select at most ${size(READ_BYTES_MAX)} to download at once.`);
  }
  async function* members() {
    const taken = new Set<string>();
    for (const [index, file] of files.entries()) {
      onProgress(index);
      const nameFor = (number: number) =>
        numbered(baseName(file.entry.path).replaceAll('\\', '_'), number);
      let number = 1;
      while (taken.has(nameFor(number).toLowerCase())) number += 1;
      taken.add(nameFor(number).toLowerCase());
      yield { name: nameFor(number), chunks: chunksOf(file) };
    }
  }
  const parts: Blob[] = [];
  for await (const bytes of zip(members()))
    parts.push(new Blob([bytes as Uint8Array<ArrayBuffer>]));
  saveFile('Photos.zip', new Blob(parts));
}

async function* chunksOf({ folder, entry }: Located) {
  for (let offset: number | null | undefined = 0; typeof offset === 'number';) {
    const chunk: { data: string; next?: number | null } = await readChunk(folder, entry, {
      offset,
    });
    yield Uint8Array.fromBase64(chunk.data);
    offset = chunk.next;
  }
}

/** The files, and the equal ones that the timeline would show in their stead. */
export async function withCopies(files: Located[], isShown: (folder: Folder) => boolean) {
  const all = [...files];
  for (const group of byPlace(files)) {
    const folders = (await foldersIn(group[0].folder.place)).filter(isShown);
    all.push(
      ...(await locate(
        folders,
        'sha256',
        group.map(({ entry }) => entry.sha256),
      )),
    );
  }
  return [
    ...new Map(
      all.map((it) => [`${it.folder.space}/${it.folder.id}/${it.entry.version}`, it]),
    ).values(),
  ];
}

/** Moves files to the trash, and back. After a failure, each step continues where it stopped. */
export function deletionOf(files: Located[]) {
  const pending = files.map(({ folder, entry }) =>
    undoableDeletion(folder.backend, { folder: folder.id, path: entry.path, base: entry.version }),
  );
  const deleted: typeof pending = [];
  return {
    async remove() {
      for (const step of pending.slice(deleted.length)) {
        await step.remove();
        deleted.push(step);
      }
    },
    async undo() {
      for (const step of deleted.toReversed()) {
        await step.undo();
        deleted.pop();
      }
    },
  };
}

type Target = { place: Place; folders: Folder[]; album?: Album };

/** Uploads the photos and videos that none of `folders` has. An album also gets those it has. */
export async function uploadPhotos(
  context: Context,
  { place, folders, album }: Target,
  picked: Picked[],
) {
  const named = picked.map(({ file }) => ({ path: file.name, file }));
  const media = named.filter(({ path }) => isMedia(path));
  const others = named.filter(({ path }) => !isMedia(path) && !path.startsWith('.'));
  if (others.length > 0) {
    const text = `Left out ${count(others.length, 'file')} that Photos cannot show, such as ${others[0].path}.`;
    showError(new Error(`${text} Upload these in Files.`));
  }
  if (media.length === 0) return;
  const inbox = await inboxOf(place);
  const searched = [inbox, ...folders.filter(({ id }) => id !== inbox.id)];
  upload(context, inbox, directoryIn(place, monthOf(new Date().toISOString())), media, {
    ignoresNames: true,
    withoutLocation: Boolean(place.space),
    async isStored(file, signal) {
      const stored = await findStored(searched, file, signal);
      if (stored && album) await addFiles(album, [stored]);
      return Boolean(stored);
    },
    onUploaded: async ({ version }) =>
      album && addFiles(album, await locate([inbox], '__name__', [version])),
  });
}
