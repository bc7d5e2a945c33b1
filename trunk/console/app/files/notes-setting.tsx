// Whether a folder's Markdown files are notes.

import { useState } from 'preact/hooks';
import { Notice } from '../components/blocks.tsx';
import { Button } from '../components/controls.tsx';
import { useLoad } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { Check } from '../records/editor.tsx';
import { confirmAction } from '../share/confirm.tsx';
import { href } from '../ui/route.js';
import type { Folder } from './folder.ts';
import { useSyncStatus } from './sync-status.tsx';

const LABEL = 'Show its Markdown files in Notes';

function useIsVault(dir: string | null | undefined) {
  const { backend } = usePod();
  const load = async () => dir && (await backend.call('console.folder.is_vault', { dir })).is_vault;
  const { value, loading } = useLoad(load, [dir]);
  return { isVault: Boolean(value), loading };
}

/** The choice for a directory that is about to sync. It starts as on for a vault. */
export function useNotesChoice(dir: string, folder?: Folder) {
  const { isVault, loading } = useIsVault(folder ? undefined : dir);
  const [chosen, setNotes] = useState(folder?.notes);
  return { notes: chosen ?? isVault, setNotes, isVault, loading };
}

export function NotesChoice({ notes, setNotes, isVault }: ReturnType<typeof useNotesChoice>) {
  return (
    <>
      <Check label={LABEL} value={notes} set={setNotes} />
      {isVault && <small>This folder is a vault of notes.</small>}
      {notes && <Consequences />}
    </>
  );
}

const Consequences = () => (
  <small>Each folder keeps its own notes. Your other notes stay out of it.</small>
);

export function NotesSetting({ folder, path }: { folder: Folder; path: string }) {
  if (folder.notes) {
    return (
      <>
        <NotesLink folder={folder} />
        {!path && folder.place.writable && <HideFromNotes folder={folder} />}
      </>
    );
  }
  return !path && folder.place.writable ? <ShowInNotes folder={folder} /> : null;
}

function NotesLink({ folder }: { folder: Folder }) {
  return (
    <Notice tone="plain">
      The notes in this folder are under{' '}
      <a href={href('notes', { folder: '', vault: folder.id })}>Notes</a>.
    </Notice>
  );
}

function HideFromNotes({ folder }: { folder: Folder }) {
  const context = usePod();
  const dir = useSyncStatus().statusOf(folder)?.dir;
  if (!dir) return null;
  const title = `Stop showing ${folder.name} in Notes?`;
  const body = (
    <p>
      Its notes become ordinary files, on all devices. They stay in {dir}, and appear under Files.
      Sharing of single notes stops.
    </p>
  );
  const ask = () =>
    confirmAction(context, { title, submit: 'Stop showing', body }, () =>
      context.backend.call('folder.notes', { folder: dir, enabled: false }),
    );
  return (
    <div class="actions">
      <Button kind="quiet" onClick={ask}>
        Stop showing in Notes
      </Button>
    </div>
  );
}

function ShowInNotes({ folder }: { folder: Folder }) {
  const context = usePod();
  const status = useSyncStatus().statusOf(folder);
  const dir = (status?.mode ?? 'two-way') === 'two-way' && status?.dir;
  const { isVault } = useIsVault(dir || undefined);
  if (!dir) return null;
  const body = (
    <>
      <p>Its Markdown files stay in {dir}, and you can edit them under Notes on all devices.</p>
      <Consequences />
    </>
  );
  const ask = () =>
    confirmAction(context, { title: `Show ${folder.name} in Notes?`, submit: 'Show', body }, () =>
      context.backend.call('console.folder.notes', { dir }),
    );
  const button = (
    <div class="actions">
      <Button kind={isVault ? 'secondary' : 'quiet'} icon="notes" onClick={ask}>
        Show in Notes
      </Button>
    </div>
  );
  if (!isVault) return button;
  return (
    <Notice tone="plain">
      <div class="stack">
        <p>This folder is a vault, but Notes does not show its notes yet.</p>
        {button}
      </div>
    </Notice>
  );
}
