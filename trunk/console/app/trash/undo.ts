// Undo, offered for a moment after a deletion.

import { placeOf } from '../share/places.ts';
import type { Backend, Context, Methods, Ref } from '../types.js';
import { button } from '../ui/controls.js';
import { toast } from '../ui/dialog.js';
import { exists } from './files.ts';

const SEE_TRASH = 'This can no longer be undone here. Look for it in Trash.';

export function offerUndo({ monitor }: Context, undo: () => Promise<unknown>) {
  const run = async () => {
    await undo().finally(() => monitor.refresh());
    toast('Restored');
  };
  toast('Moved to Trash', button('Undo', run));
}

export async function undeleteDocuments(pod: Backend, refs: Ref[], space?: string) {
  for (const ref of refs) {
    const { backend } = await placeOf(pod, space, ref);
    const event = await lastVersion(backend, ref);
    if (!event) throw new Error(SEE_TRASH);
    await backend.call('data.restore', { ...ref, event });
  }
}

async function lastVersion(backend: Backend, { app, path }: Ref) {
  const collection = path.slice(0, path.lastIndexOf('/'));
  let after: string | null | undefined;
  do {
    const page = await backend.call('data.trash', { app, collection, after });
    const deleted = page.documents.find((it) => it.path === path);
    if (deleted) return deleted.change;
    after = page.next;
  } while (after);
}

/** The two steps for a file or a directory. Files that were deleted earlier stay in the trash. */
export function undoableDeletion(backend: Backend, request: Methods['files.delete']['request']) {
  const { folder, path, base } = request;
  let deleted = { changed: 0, paths: [] as string[] };
  const remove = async () => (deleted = await backend.call('files.delete', request));
  const undo = async () => {
    if (await exists(backend, folder, path)) throw new Error(SEE_TRASH);
    if (base) return backend.call('files.restore', { folder, path, version: base });
    const { changed, paths } = deleted;
    const [last] = (await backend.call('files.trash', { folder, path, limit: 1 })).entries;
    if (last?.until_ms && (changed > paths.length || paths.includes(last.path)))
      return backend.call('files.restore', { folder, path, at_ms: last.until_ms - 1 });
    // The trash lists no directories, and this deletion had nothing else.
    for (const empty of paths)
      await backend.call('files.put', { folder, path: empty, directory: true });
  };
  return { remove, undo };
}
