import { Notice } from '../components/blocks.tsx';
import { OWN_APP } from '../model/documents.js';
import type { Address } from '../notes/address.ts';
import { SnapshotNotice, whatStays } from '../notes/sharing/deletion.tsx';
import { offerUndo, undeleteDocuments } from '../trash/undo.ts';
import type { Context, Ref } from '../types.js';
import { confirmAction } from './confirm.tsx';
import { everyoneIn, otherReaders } from './people.ts';
import { placeOf } from './places.ts';

interface Deletion {
  title: string;
  space?: string;
  /** A consequence that the user may not expect. */
  warning?: string;
  /** Replaces the promise that it can be restored from Trash. */
  effect?: string;
  ref?: Ref;
  /** All notes that `remove` deletes. */
  notes?: Address[];
  /** Replaces the deletion of `ref`. */
  remove?(): Promise<unknown>;
  /** Reverses `remove`. */
  undo?(): Promise<unknown>;
  onDeleted?(): unknown;
}

/** Asks before deleting an item, and names the people who lose it. */
export async function confirmDelete(context: Context, deletion: Deletion) {
  const { title, warning, ref, remove, onDeleted } = deletion;
  const { space, backend } = await placeOf(context.backend, deletion.space ?? context.space, ref);
  const isNote = ref?.app === OWN_APP && ref.path.startsWith('notes/');
  const notes = deletion.notes ?? (isNote ? [{ path: ref.path, space: space?.id }] : []);
  const staying = notes.length > 0 ? await whatStays(context.backend, notes) : [];
  const isShared = space && otherReaders(space).length > 0;
  const effect = isShared ? (
    <>
      <Notice tone="warn">It is shared, so it is deleted for {everyoneIn(space)}.</Notice>
      <p>{deletion.effect ?? 'It stays in the space’s history, and anyone who can edit it can restore it from Trash.'}</p>
    </>
  ) : (
    <p>{deletion.effect ?? 'It is deleted on all your devices. You can restore it from Trash.'}</p>
  );
  const body = (
    <>
      {warning && <Notice tone="warn">{warning}</Notice>}
      {effect}
      {staying.map((text) => <Notice key={text} tone="warn">{text}</Notice>)}
      {notes.length > 0 && <SnapshotNotice notes={notes} />}
    </>
  );
  const submit = isShared ? 'Delete for everyone' : 'Delete';
  confirmAction(context, { title: `Delete ${title}?`, submit, kind: 'danger', body }, async () => {
    await (remove ? remove() : ref && backend.call('data.delete', ref));
    onDeleted?.();
    const undo = remove ? deletion.undo : ref && (() => undeleteDocuments(context.backend, [ref], space?.id));
    if (undo) offerUndo(context, undo);
  });
}
