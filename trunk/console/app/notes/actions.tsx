// Pin, move, share and delete, for one note or several.

import { useMemo, useState } from 'preact/hooks';
import { Button, Field, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { usePod } from '../hooks/pod.ts';
import { count } from '../model/format.js';
import { confirmDelete } from '../share/delete.tsx';
import { shareNotes } from '../share/share.tsx';
import { undeleteDocuments } from '../trash/undo.ts';
import type { Context } from '../types.js';
import { currentRoute } from '../ui/route.js';
import { addressIn, noteHref, refOf, vaultOf } from './address.ts';
import { type Entry, folderOf, safeFolder } from './catalog/entry.ts';
import { brokenLinks } from './catalog/organize.ts';
import { useWorkspace, workspaceOf } from './workspace.ts';

const nameOf = (notes: Entry[]) =>
  notes.length === 1 ? notes[0].title || 'Untitled' : count(notes.length, 'note');

/** A dialog can name the people affected only for one place at a time. */
function spaceOf(notes: Entry[]) {
  if (notes.every(({ space }) => space === notes[0].space)) return notes.at(0)?.space;
  throw new Error('Select only private notes, or only notes shared with the same people.');
}

export async function share(context: Context, notes: Entry[], title = nameOf(notes)) {
  const [workspace, paths] = [workspaceOf(context), notes.map(({ path }) => path)];
  await workspace.flush();
  const onMoved = (space: string | undefined, moved: string[]) => {
    const path = moved[paths.indexOf(addressIn(currentRoute().params)?.path ?? '')];
    if (path) location.replace(noteHref({ path, space }));
    workspace.catalog.scan();
  };
  await shareNotes(context, { title, paths, space: spaceOf(notes), onMoved });
}

export function Actions({ notes, onDeleted }: { notes: Entry[]; onDeleted(): void }) {
  const [context, workspace] = [usePod(), useWorkspace()];
  const isPinned = notes.every((note) => note.isPinned);
  const pin = () => workspace.organizer.pin(notes, !isPinned);
  const move = () =>
    openDialog(context, `Move ${nameOf(notes)}`, (close) => <MoveForm {...{ notes, close }} />);
  const confirm = async () => {
    await workspace.flush();
    const deletion = { title: nameOf(notes), space: spaceOf(notes), ref: refOf(notes[0]) };
    const remove = () => workspace.organizer.delete(notes);
    const undo = () => undeleteDocuments(context.backend, notes.map(refOf), deletion.space);
    await confirmDelete(context, { ...deletion, remove, undo, onDeleted });
  };
  const what = notes.length === 1 ? 'note' : 'notes';
  return (
    <>
      <Button kind="quiet" icon="spaces" label="Share" onClick={() => share(context, notes)} />
      <Button kind="quiet" icon="pin" label={isPinned ? 'Unpin' : 'Pin'} onClick={pin} />
      <Button kind="quiet" icon="folder" label="Move to folder" onClick={move} />
      <Button kind="quiet" icon="trash" label={`Delete ${what}`} onClick={confirm} />
    </>
  );
}

function MoveForm({ notes, close }: { notes: Entry[]; close(): void }) {
  const { catalog, organizer } = useWorkspace();
  const [folder, setFolder] = useState('');
  const known = useMemo(() => {
    const beside = catalog.index.entries.filter((it) => vaultOf(it) === vaultOf(notes[0]));
    return new Set(beside.map(({ file }) => folderOf(file)));
  }, []);
  const move = async () => {
    const failed = await organizer.move(notes, known.has(folder) ? folder : safeFolder(folder));
    if (failed.length > 0) throw new Error(`Moved. ${brokenLinks(failed)}`);
    close();
  };
  return (
    <Form submit="Move" onSubmit={move} onCancel={close}>
      <Field label="Folder" hint="Choose one or type a new name. Leave it empty for no folder.">
        <input list="note-folders" onInput={(event) => setFolder(event.currentTarget.value)} />
      </Field>
      <datalist id="note-folders">
        {[...known].sort().map((name) => name && <option value={name} />)}
      </datalist>
    </Form>
  );
}
