// Moves files, and updates the notes that link to them.

import { listEntries } from '../files/contents.ts';
import type { Folder } from '../files/folder.ts';
import type { Context } from '../types.js';
import { FileMove } from './catalog/file-links.ts';
import { workspaceOf } from './workspace.ts';

/** Moves a file or directory. Resolves with the notes whose links could not follow it. */
export async function moveWithLinks(context: Context, folder: Folder, path: string, to: string) {
  const move = () => folder.backend.call('files.move', { folder: folder.id, path, to });
  if (!folder.notes) return move().then(() => []);
  const workspace = workspaceOf(context);
  await workspace.flush();
  await workspace.catalog.current();
  const entries = await listEntries(folder, '', true);
  const files = entries.filter(({ kind }) => kind === 'file').map((entry) => entry.path);
  const plan = new FileMove(files, path, to);
  const notes = workspace.catalog.index.allStored
    .filter((note) => note.space === folder.space && note.vault === folder.id)
    .filter(({ file, links }) =>
      plan.moved(file) !== file || links.some((it) => plan.target(file, it)),
    );
  if (/(^|\/)\./.test(to) && notes.some(({ file }) => plan.moved(file) !== file)) {
    throw new Error('A folder with notes cannot have a name that starts with a dot.');
  }
  const isUnwritable = (file: string, name: string) =>
    /[#^|[\]]|(^|\/)\.(?!\.\/)/.test(plan.name(file, { name, isWiki: true }) ?? '');
  const blocked = notes.find(({ file, links }) => links.some((name) => isUnwritable(file, name)));
  if (blocked) {
    throw new Error(
      `The note “${blocked.title || 'Untitled'}” links to it, and a link cannot contain ` +
        '# ^ | [ ] or start with a dot. Choose another name.',
    );
  }
  const failed = await workspace.organizer.followFiles(notes, plan, move);
  const hadNotes = notes.some(({ file }) => file.startsWith(`${path}/`));
  if (hadNotes && failed.length === 0) await deleteIfEmpty(folder, path);
  return failed;
}

/** A pod restores a moved directory while its notes are still there, because they move later. */
async function deleteIfEmpty(folder: Folder, path: string) {
  const entries = await listEntries(folder, '', true);
  const left = entries.filter((entry) => `${entry.path}/`.startsWith(`${path}/`));
  if (left.length === 0 || left.some(({ kind }) => kind !== 'directory')) return;
  await folder.backend.call('files.delete', { folder: folder.id, path, recursive: true });
}
