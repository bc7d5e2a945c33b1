// Connects notes with the folders that hold them.

import { FILES_APP } from '../model/documents.js';
import { fieldsOf } from '../model/values.js';
import type { Backend } from '../types.js';
import { vaultOf } from './address.ts';

/** What `vaultOf` returns for the notes of a folder. */
export async function vaultIn({ backend, id }: { backend: Backend; id: string }) {
  const { document } = await backend.call('data.get', { app: FILES_APP, path: `folders/${id}` });
  return fieldsOf(document.fields).separate_notes === true ? id : undefined;
}

/** The folder that has a file for the document at `path`, if any. */
export async function folderOfNote(backend: Backend, path: string) {
  if (!path.startsWith('notes/')) return undefined;
  const { folders } = await backend.call('files.folders', {});
  for (const folder of folders.filter(({ notes }) => notes)) {
    if ((await vaultIn({ backend, id: folder.id })) === vaultOf({ path })) return folder;
  }
  return undefined;
}
