// Pin, move, share and delete, for one note or several.

import { useMemo, useState } from 'preact/hooks';
import { Notice } from '../components/blocks.tsx';
import { Button, Field, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { usePod } from '../hooks/pod.ts';
import { count } from '../model/format.js';
import { confirmDelete } from '../share/delete.tsx';
import { type LinkTarget, openLinkDialog } from '../share/link.tsx';
import { shareNotes } from '../share/share.tsx';
import type { Context } from '../types.js';
import { currentRoute } from '../ui/route.js';
import { type Address, addressIn, noteHref, refOf } from './address.ts';
import { type Entry, homeOf, safeFolder } from './catalog/entry.ts';
import { brokenLinks } from './catalog/organize.ts';
import { folderShown } from './catalog/views.ts';
import { deletionOf } from './sharing/deletion.tsx';
import { useWorkspace, workspaceOf } from './workspace.ts';

const nameOf = (notes: Entry[]) =>
  notes.length === 1 ? notes[0].title || 'Untitled' : count(notes.length, 'note');

/** A dialog can name the people affected only for one place at a time. */
function spaceOf(notes: Entry[]) {
  if (notes.every(({ space }) => space === notes[0].space)) return notes.at(0)?.space;
  throw new Error('Select only private notes, or only notes shared with the same people.');
}

/** A link has all notes of the folder. A space gets those that are still private. */
export async function shareFolder(context: Context, notes: Entry[], title: string) {
  const own = notes.filter(({ space }) => !space);
  const link = linkTo(notes, title);
  if (own.length > 0) return share(context, own, title, link);
  if (notes.every(({ space }) => space === notes[0].space)) return share(context, notes, title, link);
  await workspaceOf(context).flush();
  openLinkDialog(context, link);
}

function linkTo(notes: Entry[], title: string): LinkTarget {
  const linked = notes.map(({ path, space }) => ({ note: path, space }));
  if (linked.length !== 1) return { title, source: { kind: 'notes', notes: linked, title } };
  return { title, source: { kind: 'note', note: linked[0].note }, space: linked[0].space };
}

async function share(context: Context, notes: Entry[], title = nameOf(notes), link = linkTo(notes, title)) {
  const [workspace, paths] = [workspaceOf(context), notes.map(({ path }) => path)];
  await workspace.flush();
  const onMoved = (space: string | undefined, moved: string[]) => {
    const path = moved[paths.indexOf(addressIn(currentRoute().params)?.path ?? '')];
    if (path) location.replace(noteHref({ path, space }));
    workspace.catalog.scan();
  };
  await shareNotes(context, { title, paths, space: spaceOf(notes), link, onMoved });
}

export function Actions({ notes, onDeleted }: { notes: Entry[]; onDeleted(): void }) {
  const [context, workspace] = [usePod(), useWorkspace()];
  const isPinned = notes.every((note) => note.isPinned);
  const pin = () => workspace.organizer.pin(notes, !isPinned);
  const move = () =>
    openDialog(context, `Move ${nameOf(notes)}`, (close) => <MoveForm {...{ notes, close }} />);
  const confirm = async () => {
    await workspace.flush();
    const target = { title: nameOf(notes), space: spaceOf(notes), ref: refOf(notes[0]) };
    const remove = (all: Address[]) => workspace.organizer.delete(all);
    const deletion = await deletionOf(context, notes, remove);
    await confirmDelete(context, { ...target, ...deletion, onDeleted });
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

/** The choice that leaves notes of several vaults where they are. */
const UNCHANGED = 'unchanged';

function MoveForm({ notes, close }: { notes: Entry[]; close(): void }) {
  const { catalog, organizer } = useWorkspace();
  const homes = notes.map(homeOf);
  const isOnePlace = homes.every(({ space }) => space === homes[0].space);
  const isOneVault = isOnePlace && homes.every(({ vault }) => vault === homes[0].vault);
  const vaults = isOnePlace ? catalog.vaultsIn(homes[0].space) : [];
  const [folder, setFolder] = useState('');
  const [vault, setVault] = useState(isOneVault ? (homes[0].vault ?? '') : UNCHANGED);
  const known = useMemo(() => {
    const beside = catalog.index.entries.filter((it) => (homeOf(it).vault ?? '') === vault);
    return new Set(beside.map(folderShown));
  }, [vault]);
  const move = async () => {
    const into = vault === UNCHANGED ? undefined : { vault: vault || undefined };
    const failed = await organizer.move(notes, known.has(folder) ? folder : safeFolder(folder), into);
    if (failed.length > 0) throw new Error(`Moved. ${brokenLinks(failed)}`);
    close();
  };
  const left = homes.filter((it) => it.vault && ![UNCHANGED, it.vault].includes(vault));
  return (
    <Form submit="Move" onSubmit={move} onCancel={close}>
      {vaults.length > 0 && (
        <Field label="Vault" hint="A note in a vault is a file in that folder, and in its links and shares.">
          <select value={vault} onChange={(event) => setVault(event.currentTarget.value)}>
            {!isOneVault && <option value={UNCHANGED}>Where each note is now</option>}
            <option value="">None</option>
            {vaults.map(({ id, name }) => <option key={id} value={id}>{name}</option>)}
          </select>
        </Field>
      )}
      <Field label="Folder" hint="Choose one or type a new name. Leave it empty for no folder.">
        <input list="note-folders" onInput={(event) => setFolder(event.currentTarget.value)} />
      </Field>
      <datalist id="note-folders">
        {[...known].sort().map((name) => name && <option value={name} />)}
      </datalist>
      {left.length > 0 && (
        <Notice tone="warn">This removes {count(left.length, 'file')} from the vault on your disk.</Notice>
      )}
    </Form>
  );
}
